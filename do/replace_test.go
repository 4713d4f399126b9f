package do_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
)

func schemaOf(t *testing.T, uberdogs []do.Binding, classes ...decl.Class) *do.Schema {
	t.Helper()
	s, err := evolve.NewSchema(classes, uberdogs)
	require.NoError(t, err)
	return s
}

// What is offered counts as it is; of the others those stay that still fit.
func TestReplaceTakesAnyClass(t *testing.T) {
	own := func(name string, parents ...string) decl.Class { return decl.Class{Name: name, Parents: parents} }
	cluster := schemaOf(t, []do.Binding{{ID: do.WellKnown(1), Class: "Shop"}, {ID: do.WellKnown(2), Class: "Bank"}},
		own("Thing"), own("Chest", "Thing"), own("Shop"), own("Bank"))
	offered := schemaOf(t, []do.Binding{{ID: do.WellKnown(1), Class: "Thing"}}, own("Base"), own("Thing", "Base"))
	s, left := evolve.Replace(cluster, offered)
	require.Empty(t, left)
	require.Equal(t, "Base", s.Class("Thing").Parents()[0].Name())
	require.NotNil(t, s.Class("Chest"))
	require.Equal(t, []do.Binding{{ID: do.WellKnown(1), Class: "Thing"}, {ID: do.WellKnown(2), Class: "Bank"}}, s.UberDOGs())

	// A class that cannot be below its parents as they are now is left.
	cluster = schemaOf(t, nil, own("A"), own("B"), own("C", "A", "B"))
	s, left = evolve.Replace(cluster, schemaOf(t, nil, own("B"), own("A", "B")))
	require.Empty(t, left)
	require.NotNil(t, s.Class("C"))
	s, left = evolve.Replace(cluster, schemaOf(t, nil, own("A"), own("B", "A")))
	require.Equal(t, []string{"C"}, left)
	require.Nil(t, s.Class("C"))
}
