package do

import (
	"context"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"

	"github.com/otpd/otpd/fields"
)

// Diff returns a set with patches in the place of those maps and lists for which that is much shorter, or set itself. base returns
// the value that the receiver has of a field, nil if that is not known.
func (c *Class) Diff(set fields.Map, base func(f *Field) []byte) fields.Map {
	out, _ := c.replace(set, func(f *Field, value []byte) ([]byte, error) {
		if !f.Patchable() {
			return nil, nil
		}
		return f.Type.Diff(base(f), value), nil
	})
	return out
}

// Patch undoes Diff: it returns a set with whole values, which is set itself if that has no patches. See fields.Type.Patch for errors.
func (c *Class) Patch(set fields.Map, base func(f *Field) []byte) (fields.Map, error) {
	return c.replace(set, func(f *Field, value []byte) ([]byte, error) {
		if !f.Patchable() || !f.Type.IsPatch(value) {
			return nil, nil
		}
		return f.Type.Patch(base(f), value)
	})
}

// Patchable reports whether the changes of a field may travel as patches: it is a map, slice or array that is kept in memory and
// is not latest.
func (f *Field) Patchable() bool {
	return f.Type.HasEntries() && f.Stored() && !f.Keywords.Has(fields.Latest)
}

// replace returns a set with the values that with returns, unless that is nil. It returns a malformed set as it is.
func (c *Class) replace(set fields.Map, with func(f *Field, value []byte) ([]byte, error)) (fields.Map, error) {
	if !c.patchable {
		return set, nil
	}
	if f, _ := c.Lone(set); f != nil && !f.Patchable() {
		return set, nil
	}
	var replaced []fields.Pair
	it := set.Iter()
	for it.Next() {
		f := c.Field(it.Number())
		if f == nil {
			continue
		}
		value, err := with(f, it.Value())
		if err != nil {
			return set, fmt.Errorf("%s: %w", f.Name, err)
		}
		if len(value) > fields.MaxValueLen {
			return set, fmt.Errorf("%s: %w: %d bytes, and the limit of a value is %d bytes", f.Name, fields.ErrLength, len(value), fields.MaxValueLen)
		}
		if value != nil {
			replaced = append(replaced, fields.Pair{Number: f.Number, Value: value})
		}
	}
	if replaced == nil || it.Err() != nil || len(it.Rest()) > 0 {
		return set, nil
	}
	return fields.Merge(set, fields.MapOf(replaced...)), nil
}

// Patchable reports whether the class has a field that is.
func (c *Class) Patchable() bool { return c.patchable }

// castagnoli is the polynomial for which processors have an instruction.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Had returns a sum of the values that the fields of a set had before it. Molecular fields count as their parts. value returns
// the value of a slot, nil if there is none. A writer sends the sum of the values that it knows, and the State compares it with
// that of the present ones, so that no unknown value is overwritten. Latest fields do not count, because their newest value wins,
// and neither do fields that are not kept in memory. A predicted field counts, so that no input is used twice. The sum is 0 if no field counts.
func (c *Class) Had(set fields.Map, value func(slot int) []byte) uint32 {
	h := had{value: value}
	if f, _ := c.Lone(set); f != nil {
		h.add(f)
		return h.result()
	}

	for it := set.Iter(); it.Next(); {
		f := c.Field(it.Number())
		switch {
		case f == nil:
		case f.Kind == FieldMolecular:
			for _, part := range f.Parts {
				h.add(part)
			}
		default:
			h.add(f)
		}
	}
	return h.result()
}

// result is 0 only if no field counts.
func (h *had) result() uint32 {
	if h.counts && h.sum == 0 {
		return 1
	}
	return h.sum
}

type had struct {
	value  func(slot int) []byte
	sum    uint32
	counts bool
}

// add adds a field. One without a value counts as having its initial value, because either side may know it as that.
func (h *had) add(f *Field) {
	if !f.Stored() || f.Keywords&(fields.Latest|fields.Predicted) == fields.Latest {
		return
	}
	v := h.value(f.Slot)
	if v == nil {
		v = f.initial
	}
	h.sum, h.counts = crc32.Update(h.sum, castagnoli, v), true
}

// EntryChange is an entry of a map, slice or array that was added, changed or removed. For a field Items, a behaviour's method
//
//	func (c *Chest) OnItemsEntry(e do.EntryChange[string, Item])
//
// is called for each such entry whenever OnItems would run, and before it. The field has its new value by then. Like other handlers,
// the method may take a context and return an error.
//
// K is the key type of a map, or int. The index of a slice counts after the changes before it, so that applying them in order to a
// copy of the old slice gives the new one. The entries of an array are never added or removed.
type EntryChange[K comparable, V any] struct {
	Key K
	// Old is the zero value if the entry was added, and New if it was removed.
	Old, New       V
	Added, Removed bool
}

func (EntryChange[K, V]) entryChange() {}

var entryChangeType = reflect.TypeFor[interface{ entryChange() }]()

// entryHandler is a method like OnItemsEntry.
type entryHandler struct {
	*handler
	codec *fields.Codec // of an entry
}

// matchEntries assigns a method like OnItemsEntry to its field. name is the part after On. ok is false if there is no such field.
func (b *Behaviour) matchEntries(method reflect.Method, name string) (ok bool, err error) {
	name, ok = strings.CutSuffix(name, "Entry")
	f := b.plan.class.byName[name]
	if !ok || f == nil {
		return false, nil
	}
	if f.Kind != FieldState || !f.Type.HasEntries() {
		return true, fmt.Errorf("%w: %s is no map, slice or array, so it has no entries", ErrSchema, f)
	}
	i := b.plan.find(f.Number)
	key, elem := reflect.TypeFor[int](), b.plan.members[i].rt.Elem()
	if f.Type.Kind() == fields.KindMap {
		key = b.plan.members[i].rt.Key()
	}
	arg := method.Type.In(method.Type.NumIn() - 1)
	if arg.Kind() != reflect.Struct || arg.PkgPath() != objectType.PkgPath() || !arg.Implements(entryChangeType) ||
		arg.Field(0).Type != key || arg.Field(1).Type != elem {
		return true, fmt.Errorf("%w: it is %s, want func([context.Context,] do.EntryChange[%s, %s]) [error]", ErrSchema, signature(method.Type), key, elem)
	}
	var h entryHandler
	if h.handler, err = newHandler(method, arg, nil, false); err != nil {
		return true, err
	}
	if h.codec, err = fields.CodecOf(elem, f.Type.Bare().Elem()); err != nil {
		return true, err
	}
	if b.entries == nil {
		b.entries = make(map[fields.Number]entryHandler)
	}
	b.entries[f.Number] = h
	return true, b.audience(f)
}

// HandlesEntries reports whether there is a method like OnItemsEntry for the field.
func (b *Behaviour) HandlesEntries(n fields.Number) bool { return b.entries[n].handler != nil }

// HandleEntries calls that method for each entry in which two values of the field differ, until it fails.
func (b *Behaviour) HandleEntries(ctx context.Context, in *Instance, n fields.Number, old, now []byte) error {
	h := b.entries[n]
	if h.handler == nil {
		return nil
	}
	m := &b.plan.members[b.plan.find(n)]
	for c := range m.field.Type.EntryChanges(in.narrowed(m, old), in.narrowed(m, now)) {
		arg, err := h.argument(c)
		if err != nil {
			return fmt.Errorf("do: handle an entry of %s of %s: %w", m.field, in.id, err)
		}
		if _, err := h.invoke(ctx, in, arg.Addr().UnsafePointer()); err != nil {
			return err
		}
	}
	return nil
}

// argument decodes a change into an EntryChange.
func (h entryHandler) argument(c fields.EntryChange) (arg reflect.Value, err error) {
	arg = reflect.New(h.arg).Elem()
	if key := arg.FieldByName("Key"); c.Key == nil {
		key.SetInt(int64(c.Index))
	} else {
		name, _, _ := fields.ReadString(c.Key)
		key.SetString(string(name))
	}
	decode := func(value []byte, member, absent string) {
		if arg.FieldByName(absent).SetBool(value == nil); value != nil && err == nil {
			_, err = h.codec.Decode(arg.FieldByName(member).Addr().UnsafePointer(), value)
		}
	}
	decode(c.Old, "Old", "Added")
	decode(c.New, "New", "Removed")
	return arg, err
}
