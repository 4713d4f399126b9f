package messagerow

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

func TestAnActionTakesARowForItsObject(t *testing.T) {
	type Ticket struct {
		do.Object
		State string    `do:"required,db,default=open"`
		Asked time.Time `do:"required,db"`
	}
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Ticket{}))
	class := registry.Schema().Class("Ticket")

	values := func(state []byte, nanoseconds int64) func(*do.Field) []byte {
		all := map[string][]byte{"State": state, "Asked": Time(time.Unix(1e9, nanoseconds))}
		return func(f *do.Field) []byte { return all[f.Name] }
	}

	var m Row
	seen := []fields.Number{0, 1}
	m.MakeAction("ann", seen, Digest(class, seen, values(Text("open"), 1999)))
	require.True(t, m.IsAction())
	require.Equal(t, "ann", m.Operator())

	require.False(t, m.IsStale(class, values(nil, 1000)), "a row may lack a default, and keep only microseconds")
	require.True(t, m.IsStale(class, values(nil, 2000)))
	require.True(t, m.IsStale(class, values(Text("closed"), 1999)))
}
