package do

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/otpd/otpd/fields"
)

// Map is a map[string]V that knows when it has changed. otpd has to compare each entry of a Go map after every handler
// that has found its object, whereas a Map is compared in one step. Use it for a large inventory:
//
//	Items do.Map[int32] `do:"required,db,ownrecv"`
//
//	hero.Items.Set("herb", hero.Items.Get("herb")+1)
//
// It has the schema of a Go map, and is stored and sent like one, so a field can change from one to the other without a
// migration. As with a Go map, a copy of the variable refers to the same entries. The zero Map is empty, and panics
// if it is set. [New] and creating an object make its fields ready to be set, as they do with its Go maps.
//
// reflect.DeepEqual compares the entries. To check whether a Map is empty, use Len: other packages see a struct.
//
// A Map can be the type of a whole field, but not a part of another value, or the argument of a [Message]. V must not
// have maps or slices, since a change inside one of those would go unnoticed.
type Map[V any] struct {
	// content has one element, unless the Map is zero. It is a slice, so that package tracking handles it like any
	// other memory that variables and fields can share.
	content []fields.Sorted[V]
}

// MapOf returns a new Map with the entries of a Go map, which may be nil.
func MapOf[V any](entries map[string]V) Map[V] {
	keys := slices.Sorted(maps.Keys(entries))
	values := make([]V, len(keys))
	for i, key := range keys {
		values[i] = entries[key]
	}
	return Map[V]{[]fields.Sorted[V]{fields.SortedOf(keys, values)}}
}

func (m Map[V]) entries() (s fields.Sorted[V]) {
	if m.content != nil {
		s = m.content[0]
	}
	return s
}

// Len returns the number of entries.
func (m Map[V]) Len() int { return m.entries().Len() }

// Get returns the value of a key, or the zero value if there is none.
func (m Map[V]) Get(key string) V {
	value, _ := m.entries().Get(key)
	return value
}

// Has reports whether a key has a value.
func (m Map[V]) Has(key string) bool {
	_, ok := m.entries().Get(key)
	return ok
}

// Set adds or replaces an entry.
func (m Map[V]) Set(key string, value V) {
	if m.content == nil {
		panic("do: Set of a zero Map: make the object with do.New, or the Map with do.MapOf")
	}
	m.content[0] = m.content[0].With(key, value)
}

// Delete removes the entry of a key, if there is one.
func (m Map[V]) Delete(key string) {
	if m.content != nil {
		m.content[0] = m.content[0].Without(key)
	}
}

// Clear removes all entries.
func (m Map[V]) Clear() { clear(m.content) }

// All yields the entries in the order of their keys, as they were when All was called. So the loop may change the Map.
func (m Map[V]) All() iter.Seq2[string, V] { return m.entries().All }

// String formats the Map like a Go map.
func (m Map[V]) String() string { return fmt.Sprint(maps.Collect(m.All())) }

// GoString formats the Map for %#v, which failed tests print.
func (m Map[V]) GoString() string { return fmt.Sprintf("do.MapOf(%#v)", maps.Collect(m.All())) }

// MarshalJSON writes the Map like a Go map.
func (m Map[V]) MarshalJSON() ([]byte, error) { return json.Marshal(maps.Collect(m.All())) }

// UnmarshalJSON replaces the Map by a new one.
func (m *Map[V]) UnmarshalJSON(text []byte) error {
	var entries map[string]V
	if err := json.Unmarshal(text, &entries); err != nil {
		return err
	}

	*m = MapOf(entries)
	return nil
}
