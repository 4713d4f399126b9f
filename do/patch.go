package do

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
)

// Patchable reports whether the changes of a field may travel as patches: it is a map, slice or array that is kept in memory and
// is not latest.
func (f *Field) Patchable() bool {
	return f.Type.HasEntries() && f.Stored() && !f.Keywords.Has(fields.Latest)
}

// Patchable reports whether the class has a field that is patchable.
func (c *Class) Patchable() bool { return c.patchable }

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

// matchEntries assigns a method like OnItemsEntry to its field. name is the part after On. ok is false if there is no such field.
func (b *matcher) matchEntries(method reflect.Method, name string) (ok bool, err error) {
	name, ok = strings.CutSuffix(name, "Entry")
	f := b.plan.class.byName[name]
	if !ok || f == nil {
		return false, nil
	}
	if f.Kind != FieldState || !f.Type.HasEntries() {
		return true, fmt.Errorf("%w: %s is no map, slice or array, so it has no entries", ErrSchema, f)
	}
	i := b.plan.Find(f.Number)
	container := fields.PlainType(b.plan.Members[i].GoType)
	key, elem := reflect.TypeFor[int](), container.Elem()
	if f.Type.Kind() == fields.KindMap {
		key = container.Key()
	}
	arg := method.Type.In(method.Type.NumIn() - 1)
	if arg.Kind() != reflect.Struct || arg.PkgPath() != objectType.PkgPath() || !arg.Implements(entryChangeType) ||
		arg.Field(0).Type != key || arg.Field(1).Type != elem {
		return true, fmt.Errorf("%w: it is %s, want func([context.Context,] do.EntryChange[%s, %s]) [error]", ErrSchema, signature(method.Type), key, elem)
	}
	var h bridge.EntryHandler
	if h.Handler, err = newHandler(method, arg, nil, false); err != nil {
		return true, err
	}
	if h.Codec, err = fields.CodecOf(elem, f.Type.Bare().Elem()); err != nil {
		return true, err
	}
	if b.Entries == nil {
		b.Entries = make(map[fields.Number]bridge.EntryHandler)
	}
	b.Entries[f.Number] = h
	return true, b.audience(f)
}
