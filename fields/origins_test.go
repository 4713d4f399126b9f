package fields

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestAShorterTypeNeverGuessesAtAnEntry(t *testing.T) {
	const stack, longer = "{N int8}", "{N int8, Wear int8}"
	for name, c := range map[string]struct{ short, long, before, written string }{
		"drop one and use the next": {"[]", "[]", "[{N:1 Wear:7} {N:5 Wear:0}]", "[{N:4}]"},
		"change or replace":         {"[]", "[]", "[{N:1 Wear:7}]", "[{N:2}]"},
		"change into a neighbour":   {"[]", "[]", "[{N:1 Wear:7} {N:2 Wear:0}]", "[{N:2} {N:2}]"},
		"remove one of two":         {"[]", "[]", "[{N:1 Wear:7} {N:1 Wear:0}]", "[{N:1}]"},
		"insert a second":           {"[]", "[]", "[{N:2 Wear:0} {N:1 Wear:7}]", "[{N:1} {N:2} {N:1}]"},
		"move one of two":           {"[]", "[]", "[{N:1 Wear:7} {N:2 Wear:0} {N:1 Wear:8}]", "[{N:2} {N:1} {N:1}]"},
		"clear a slot":              {"[2]", "[2]", "[{N:1 Wear:7} {N:0 Wear:0}]", "[{N:0} {N:0}]"},
		"inside of a map":           {"map []", "map []", `{"a":[{N:1 Wear:7}]}`, `{"a":[{N:2}]}`},
		"inside of a list":          {"[][]", "[][]", "[[{N:1 Wear:7} {N:2 Wear:0}]]", "[[{N:3}]]"},
	} {
		t.Run(name, func(t *testing.T) {
			short, long := mustType(t, c.short+stack), mustType(t, c.long+longer)
			_, err := long.Reshape(short, valueOf(t, short, c.written), valueOf(t, long, c.before))
			require.ErrorIs(t, err, ErrUnknownParts)
		})
	}
}

// item is an entry as it really is. An older program sees only its look.
type item struct{ look, bonus int }

// itemForms say how items are written, with and without their bonus, and what contains their list.
var itemForms = []struct{ short, long, item, bare, around string }{
	{"[]{N int16}", "[]{N int16, B int8}", "{N:%d B:%d}", "{N:%d}", "%s"},
	{"map []{N int16}", "map []{N int16, B int8}", "{N:%d B:%d}", "{N:%d}", `{"bag":%s}`},
	{"{L []{N int16}}", "{L []{N int16, B int8}}", "{N:%d B:%d}", "{N:%d}", "{L:%s}"},
	{"[][]{N int16}", "[][]{N int16, B int8}", "[{N:%d B:%d}]", "[{N:%d}]", "%s"},
	{"[]map {N int16}", "[]map {N int16, B int8}", `{"k":{N:%d B:%d}}`, `{"k":{N:%d}}`, "%s"},
	{"[][1]int16", "[][2]int16", "[%d %d]", "[%d]", "%s"},
}

// editItems makes a random edit, and reports whether it has only appended. A changed item gets a new look, and so does
// an inserted one unless it copies an item that stays. Nobody could tell those from an item that was there before.
func editItems(t *rapid.T, items []item, fresh int, mayCopy bool) (_ []item, appended bool) {
	i := rapid.IntRange(0, len(items)).Draw(t, "index")
	added := item{look: fresh}
	if mayCopy && len(items) > 0 && rapid.Bool().Draw(t, "copy") {
		added.look = rapid.SampledFrom(items).Draw(t, "original").look
	}

	switch edit := rapid.SampledFrom([]string{"insert", "remove", "change", "move"}).Draw(t, "edit"); {
	case i == len(items) || edit == "insert":
		return slices.Insert(items, i, added), i == len(items)
	case edit == "remove":
		return slices.Delete(items, i, i+1), false
	case edit == "change":
		items[i].look = fresh
		return items, false
	}

	moved := items[i]
	items = slices.Delete(items, i, i+1)
	return slices.Insert(items, rapid.IntRange(0, len(items)).Draw(t, "to"), moved), false
}

// An edit by an older program is refused, or leaves each item its own bonus. Items that look the same can only be told
// apart by their order.
func TestEditsOfAShorterTypeKeepUnknownMembersWithTheirEntries(t *testing.T) {
	refused, accepted := 0, 0
	for _, form := range itemForms {
		short, long := mustType(t, form.short), mustType(t, form.long)
		encode := func(typ *Type, items []item) []byte {
			var texts []string
			for _, x := range items {
				if typ == long {
					texts = append(texts, fmt.Sprintf(form.item, x.look, x.bonus))
				} else {
					texts = append(texts, fmt.Sprintf(form.bare, x.look))
				}
			}
			return valueOf(t, typ, fmt.Sprintf(form.around, "["+strings.Join(texts, " ")+"]"))
		}

		t.Run(form.long, rapid.MakeCheck(func(t *rapid.T) {
			before := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) item {
				return item{rapid.IntRange(1, 5).Draw(t, "look"), rapid.IntRange(0, 2).Draw(t, "bonus")}
			}), 0, 6).Draw(t, "before")

			after, onlyAppended := slices.Clone(before), true
			edits := rapid.IntRange(0, 3).Draw(t, "edits")
			for n := range edits {
				var appended bool
				after, appended = editItems(t, after, 100+n, edits == 1)
				onlyAppended = onlyAppended && appended
			}

			got, err := long.Reshape(short, encode(short, after), encode(long, before))
			if err != nil {
				refused++
				require.ErrorIs(t, err, ErrUnknownParts)
				require.False(t, onlyAppended, "appending always works")
				require.True(t, slices.ContainsFunc(before, func(x item) bool { return x.bonus != 0 }))
				return
			}

			accepted++
			require.Contains(t, orderings(after, func(items []item) string { return long.Text(encode(long, items)) }),
				long.Text(got))
		}))
	}
	require.Greater(t, refused, 20)
	require.Greater(t, accepted, refused)
}

// orderings returns the texts of all lists that differ from items only in the order of those with the same look.
func orderings(items []item, text func([]item) string) (all []string) {
	var permute func(i int)
	permute = func(i int) {
		if i == len(items) {
			all = append(all, text(items))
		}
		for j := i; j < len(items); j++ {
			if items[j].look == items[i].look && (j == i || items[j] != items[i]) {
				items[i], items[j] = items[j], items[i]
				permute(i + 1)
				items[i], items[j] = items[j], items[i]
			}
		}
	}
	permute(0)
	return all
}
