package knowledge

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func knows(t *testing.T, text string) Classes {
	schema, err := do.ParseSchema([]byte(text))
	require.NoError(t, err)
	return Of(schema)
}

func TestOlderReleaseLacksWhatWasAdded(t *testing.T) {
	const box, chest = "dclass Box { int8 Gold ram; };", "dclass Chest : Box { int8 Lock ram; };"
	old := knows(t, box+chest)
	for name, c := range map[string]struct {
		schema, class string
		lacks         uint64
	}{
		"nothing":            {box + chest, "Chest", 0},
		"an empty class":     {box + chest + "dclass Lamp {};", "Lamp", 1},
		"another class":      {box + chest + "dclass Lamp {};", "Chest", 0},
		"an event":           {box + "dclass Chest : Box { int8 Lock ram; Open(int8) airecv; };", "Chest", 1},
		"an inherited field": {"dclass Box { int8 Gold ram; int8 Gems ram; };" + chest, "Chest", 1},
	} {
		newer := knows(t, c.schema)
		require.Equal(t, c.lacks, old.Lacks(Classes{c.class: newer[c.class]}), name)
		require.Zero(t, newer.Lacks(old), name)
	}
}

// Only a migration renames objects. A process finds its Go types by their present names.
func TestFormerNameIsAnotherClass(t *testing.T) {
	before, after := knows(t, "dclass Box {};"), knows(t, `dclass Chest /*3 was="Box" */ {};`)
	require.NotZero(t, before.Lacks(after))
	require.NotZero(t, after.Lacks(before))
}

func TestRemovedFieldStillCounts(t *testing.T) {
	type Box struct {
		do.Object
		Gold do.Gone
	}
	r := do.NewRegistry()
	require.NoError(t, r.Class(Box{}))
	require.Equal(t, knows(t, "dclass Box { int8 Gold ram; };"), Of(r.Schema()))
}
