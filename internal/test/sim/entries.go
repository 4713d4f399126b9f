package sim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// AIs and clients change single entries of an avatar's maps and lists, which then travel as patches. The checks of views, rows and order
// only know whole values, so they find a wrong patch as they find any wrong value. A client also verifies the base of each patch.

// editPack changes, adds or removes an entry. Now and then it makes the map too short to be a base, and the next edit fills it again.
func (w *world) editPack(x *Avatar) {
	key := fmt.Sprint("thing", w.rand.IntN(16))
	switch {
	case len(x.Pack) < 6:
		for i := range 12 {
			x.Pack[fmt.Sprint("thing", i)] = uint16(w.rand.IntN(1000))
		}
	case w.chance(3):
		clear(x.Pack)
	case w.chance(20):
		delete(x.Pack, key)
	default:
		x.Pack[key] = uint16(w.rand.IntN(1000))
	}
}

// editList returns a list with an entry changed, inserted or removed.
func (w *world) editList(list []string) []string {
	entry := func() string { return w.word("entry-") }
	for len(list) < 10 {
		list = append(list, entry())
	}
	switch i := w.rand.IntN(len(list)); w.rand.IntN(4) {
	case 0:
		return slices.Insert(list[1:], i, entry())
	case 1:
		return slices.Delete(list, i, i+1)
	case 2:
		return append(list[1:], entry())
	default:
		list[i] = entry()
		return list
	}
}

// editEntries changes entries of some of the AI's avatars, in one handler.
func (a *process) editEntries() {
	for _, x := range a.mine() {
		v, ok := x.(*avatarAI)
		if !ok || v.Owner().IsZero() && a.w.chance(70) {
			continue
		}
		switch a.w.editPack(&v.Avatar); a.w.rand.IntN(4) {
		case 0:
			v.Notes = a.w.editList(v.Notes)
		case 1:
			v.Loot, v.Look = a.w.editList(v.Loot), v.Look+1
		}
	}
}

// whole returns what a writer has set with whole values. The base of a patch is among the values that it was told, or has written.
func (t *tellings) whole(s *sight, id do.ID, set fields.Map) fields.Map {
	for it := set.Iter(); it.Next(); {
		f, x := t.w.schema.Class("Avatar").Field(it.Number()), slot{id, int(it.Number())}
		if f == nil || !f.Type.IsPatch(it.Value()) || t.w.tool.wildClass[id] != "" {
			continue
		}
		bases := slices.Clone(t.list[x])
		for value := range s.wrote[x] { // one fits, so their order does not matter
			bases = append(bases, value)
		}
		for _, base := range bases {
			if value, err := f.Type.Patch([]byte(base), it.Value()); !errors.Is(err, fields.ErrOtherBase) {
				t.w.count.PatchesWritten++
				set = fields.Merge(set, fields.MapOf(fields.Pair{Number: f.Number, Value: value}))
				break
			}
		}
	}
	return set
}

// countPatches counts the patches in an update for a client.
func (w *world) countPatches(set fields.Map) {
	for it := set.Iter(); it.Next(); {
		if f := w.schema.Class("Avatar").Field(it.Number()); f != nil && f.Type.IsPatch(it.Value()) {
			w.count.PatchesHeard++
		}
	}
}
