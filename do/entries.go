package do

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"github.com/otpd/otpd/fields"
)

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
