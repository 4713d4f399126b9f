// Package rights says which changes of fields take from a client the right to see something. States and AIs both have
// to know, because such a change is sent ahead of the other changes of its handler.
package rights

import (
	"bytes"
	"iter"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Words are the keywords of the fields that decide what clients see.
const Words = fields.Hidden | fields.Watch | fields.PartyID | fields.Open | fields.Auto | fields.Edges

// Owner reports whether the owner of an object is a client, which then has the rights that the object gives.
func Owner(owner do.Channel) bool {
	return owner.Kind == do.KindSession || owner.Kind == do.KindAccount
}

// Narrows reports whether a new value of a field can take a right away. Either value may be unset.
func Narrows(f *do.Field, old, now []byte, owner do.Channel) bool {
	switch words := f.Keywords; {
	case !words.Any(Words) || bytes.Equal(old, now):
		return false
	case words.Has(fields.Hidden):
		hides, _, err := fields.ReadBool(now)
		return hides || err != nil // without a value it has its default
	case words.Has(fields.PartyID):
		party, _, _ := fields.ReadUint(old)
		return party != 0
	case words.Has(fields.Watch) && !Owner(owner):
		return false
	}

	for range Dropped(old, now) {
		return true
	}
	return false
}

// Dropped iterates over the encoded items that one value has and the next one lacks. A value is a list or a single id,
// and the zero id does not count.
func Dropped(old, now []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		kept := map[string]bool{string(noID): true}
		for item := range items(now) {
			kept[string(item)] = true
		}

		for item := range items(old) {
			if !kept[string(item)] && !yield(item) {
				return
			}
		}
	}
}

var noID = fields.AppendBin(nil, make([]byte, len(do.ID{})))

func items(value []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		rest := value
		if _, list, err := fields.ReadArrayHeader(value); err == nil {
			rest = list
		}

		for len(rest) > 0 && !fields.IsNil(rest) {
			n, err := fields.Skip(rest)
			if err != nil || !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}
