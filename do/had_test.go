package do_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
)

type purse struct {
	do.Object
	Gold  int32                 `do:"required,db"`
	Label string                `do:"ram,max=20"`
	X     int16                 `do:"ram,broadcast,latest"`
	Ring  do.Event[int32]       `do:"broadcast"`
	Spend do.Call[int32, int32] `do:"clsend"`
}

// What a set replaces is summed up: the same values give the same sum, others give another, and what is latest, or not kept,
// does not count.
func TestHad(t *testing.T) {
	reg := do.NewRegistry()
	require.NoError(t, reg.Class(purse{}))
	c := reg.Schema().Class("purse")
	set := func(names ...string) fields.Map {
		var pairs []fields.Pair
		for _, n := range names {
			pairs = append(pairs, fields.Pair{Number: c.FieldByName(n).Number, Value: fields.AppendInt(nil, 7)})
		}
		return fields.MapOf(pairs...)
	}
	values := map[int][]byte{}
	of := func(m fields.Map) uint32 { return fieldset.Had(c, m, func(slot int) []byte { return values[slot] }) }
	gold, label, x := c.FieldByName("Gold"), c.FieldByName("Label"), c.FieldByName("X")

	unset := of(set("Gold"))
	require.NotZero(t, unset)
	values[gold.Slot] = gold.Initial()
	require.Equal(t, unset, of(set("Gold")), "no value is as the initial one")
	values[gold.Slot] = fields.AppendInt(nil, 5)
	five := of(set("Gold"))
	require.NotEqual(t, unset, five)
	values[x.Slot] = fields.AppendInt(nil, 9)
	require.Equal(t, five, of(set("Gold", "X", "Ring")))
	require.Zero(t, of(set("X", "Ring")))
	values[label.Slot] = fields.AppendString(nil, "Flippy")
	require.NotEqual(t, five, of(set("Gold", "Label")))
	require.Equal(t, five, of(set("Gold")))
}
