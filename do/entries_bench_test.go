package do_test

import (
	"fmt"
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
)

type hoardItem struct {
	Kind  string
	Count int32
	Wear  float32
}

// Hoard has maps and lists of several element types.
type Hoard struct {
	Object
	Counts  map[string]int32     `do:"ram"`
	Names   map[string]string    `do:"ram"`
	Items   map[string]hoardItem `do:"ram"`
	Sorted  Map[hoardItem]       `do:"ram"`
	Numbers []int32              `do:"ram"`
	Slots   []hoardItem          `do:"ram"`
}

// BenchmarkOneEntry changes one of 200 entries, and does what AI, State and agent do with the value.
func BenchmarkOneEntry(b *testing.B) {
	const entries = 200
	var keys [entries]string
	for i := range keys {
		keys[i] = fmt.Sprint("item-", i)
	}

	for _, c := range []struct {
		field string
		set   func(h *Hoard, i int, n int32)
	}{
		{"Counts", func(h *Hoard, i int, n int32) { h.Counts[keys[i]] = n }},
		{"Names", func(h *Hoard, i int, n int32) { h.Names[keys[i]] = keys[n] }},
		{"Items", func(h *Hoard, i int, n int32) { h.Items[keys[i]] = hoardItem{"sword", n, 0.5} }},
		{"Sorted", func(h *Hoard, i int, n int32) { h.Sorted.Set(keys[i], hoardItem{"sword", n, 0.5}) }},
		{"Numbers", func(h *Hoard, i int, n int32) { h.Numbers[i] = n }},
		{"Slots", func(h *Hoard, i int, n int32) { h.Slots[i] = hoardItem{"sword", n, 0.5} }},
	} {
		b.Run(c.field, func(b *testing.B) {
			h := New[Hoard]()
			h.Numbers, h.Slots = make([]int32, entries), make([]hoardItem, entries)
			for i := range entries {
				c.set(h, i, 0)
			}
			in := binding.InstanceOf(&h.Object)
			in.Touch(in.Class.FieldByName(c.field).Number)
			in.MarkSaved()

			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				c.set(h, n%entries, int32(1+n%149))
				in.EachChanged(func(f *Field, value []byte, _ error) {
					old, _ := in.Saved(f.Number)
					passOn(b, f.Type, old, value)
					in.MarkSavedAs(f.Number, value)
				})
			}
		})
	}
}

func passOn(b *testing.B, t *fields.Type, old, value []byte) {
	whole, err := t.Patch(old, t.Diff(old, value))
	if err == nil {
		_, err = fields.Skip(whole)
	}
	if err != nil || t.Check(whole) != nil || t.HoldsNUL(whole) || t.Diff(old, whole) == nil {
		require.FailNow(b, "the value was not passed on", "%v", err)
	}
}
