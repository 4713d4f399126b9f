package do_test

import (
	"reflect"
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"
)

// npc is the shape of manyClasses: two ancestors, and sixteen fields with theirs.
type npc struct {
	Avatar
	Mood  uint8         `do:"required,broadcast"`
	Route []int32       `do:"ram,broadcast"`
	Title string        `do:"required,broadcast,max=40"`
	Greet Event[string] `do:"broadcast,max=100"`
}

// registerAll registers classes as a process does at its start, when no type has a plan yet.
func registerAll(tb testing.TB, classes []any) {
	r := NewRegistry()
	for _, c := range classes {
		ForgetPlan(reflect.TypeOf(c).Elem())
		require.NoError(tb, r.Class(c))
	}
	require.Len(tb, r.Schema().Classes(), len(classes)+2)
}

func TestRegisteringClassesIsLinear(t *testing.T) {
	all := manyClasses()
	few := testing.AllocsPerRun(1, func() { registerAll(t, all[:len(all)/10]) })
	many := testing.AllocsPerRun(1, func() { registerAll(t, all) })
	require.Less(t, many, 12*few, "allocations for ten times the classes")
}

func BenchmarkRegister350Classes(b *testing.B) {
	all := manyClasses()
	b.ReportAllocs()
	for b.Loop() {
		registerAll(b, all)
	}
}

func TestSchemaOfARegistryNeverChanges(t *testing.T) {
	r := NewRegistry()
	require.NoError(t, r.Class(Named{}))
	first := r.Schema()
	require.Same(t, first, r.Schema())

	require.ErrorContains(t, r.UberDOG(WellKnown(1), Avatar{}, false), "an UberDOG has no state")
	require.Same(t, first, r.Schema())

	require.NoError(t, r.Class(Avatar{}), "the refused registration has left nothing behind")
	require.Equal(t, uint32(1), r.Schema().Class("Avatar").Number())
	require.Empty(t, r.Schema().UberDOGs())
	require.Nil(t, first.Class("Avatar"))
}
