// Package ledger makes the entries of the ledger, for all backends of the database.
//
// A backend reads the rows that it is about to write, and gives them to a [Book] together with the writes that have
// succeeded. Entries lead from the row as it was to the row as it is, so they add up whoever wrote it and however
// often. The notes of a write only divide that way into steps, and name their causes.
package ledger

import (
	"encoding/binary"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// MaxOthers is how many other objects of its transaction an entry names.
const MaxOthers = 16

// Pruning stands for the handler of a deletion that prunes an unchanged zone. No function can have this name.
const Pruning = "zone prune"

// Credit names the cause of a request. A pruning keeps its name, by which the database recognizes it.
func Credit(request wire.Body, cause wire.Cause) {
	if wire.CauseOf(request).Handler == Pruning {
		cause.Handler = Pruning
	}
	wire.SetCause(request, cause)
}

// Kind says what has happened to an object.
type Kind string

// The kinds. A creation or deletion has one entry without a field, and one for each value that is not zero.
const (
	Set    Kind = "set"
	Create Kind = "create"
	Delete Kind = "delete"
)

// Entry is one change of one field, or of one entry of a map.
type Entry struct {
	ID     do.ID // begins with the time, so ids are in its order
	Tx     uint64
	Kind   Kind
	Object do.ID
	Class  string
	Owner  do.ID // the value of the object's field Account
	At     do.Location

	Field    string
	Key      *string // in a map
	Old, New string  // JSON; empty if there is no value, or if the field is secret
	Amount   float64 // what it adds to a number, or without a field to the number of rows

	By     wire.Cause
	Others []do.ID
	Merged bool // it stands for several changes, up to its time
}

// Time returns when the change was made.
func (e *Entry) Time() time.Time { return TimeOf(e.ID) }

// TimeOf returns the time in the id of an entry.
func TimeOf(id do.ID) time.Time { return time.Unix(0, int64(binary.BigEndian.Uint64(id[:]))).UTC() }

// FirstID returns the lowest id that an entry can have at a time.
func FirstID(t time.Time) (id do.ID) {
	binary.BigEndian.PutUint64(id[:], uint64(max(t.UnixNano(), 0)))
	return id
}

// IsDelivery reports whether a durable message has made the change. Its handler is then named together with that of
// the sender, as in "Hero.Pay from Hero.Give".
func (e *Entry) IsDelivery() bool { return strings.Contains(e.By.Handler, " from ") }

// Sender returns the object that has sent the message which has made the change. It is zero if there is none.
func (e *Entry) Sender() do.ID {
	if !e.IsDelivery() || e.By.Caller.Kind != do.KindObject {
		return do.ID{}
	}
	return e.By.Caller.ID
}

// entryID returns the id of a note's n-th entry. It is the same whenever the note is written.
func entryID(note *wire.Note, n int) do.ID {
	id := FirstID(time.Unix(0, note.Time))
	binary.BigEndian.PutUint64(id[8:], Hash(note.DO, note.Tx)>>1+uint64(n))
	return id
}

// Hash stands in for a random number in cores, which have no source of these.
func Hash(id do.ID, n uint64) uint64 {
	var input [24]byte
	binary.LittleEndian.PutUint64(input[:], n)
	copy(input[8:], id[:])

	h := fnv.New64a()
	_, _ = h.Write(input[:]) // a hash never fails
	return h.Sum64()
}

// Filter selects entries. Its zero members select all.
type Filter struct {
	// An entry has to match one of these three, unless all are zero.
	Owner   do.ID
	Caller  do.ID // an account
	Objects []do.ID

	Parent  do.ID
	Zone    *do.Zone // of Parent
	Classes []string
	Field   string
	Key     *string // in the map Field
	Kind    Kind
	Tx      uint64

	Since, Until time.Time // both inclusive
	Before       do.ID     // the last entry of the previous page
	Limit        int

	// These divide long work into steps. Only the SQL backend has them.
	From do.ID // the oldest entry to read
	Skip int   // so many entries are passed over, for each of Owner, Caller and Objects
	Span *Span // Skip and Limit then count in the order of objects
}

// Span is a range of objects. It has no end if Before is zero.
type Span struct{ From, Before do.ID }

// NamesSubject reports whether the filter is about a player or about some objects.
func (f *Filter) NamesSubject() bool {
	return !f.Owner.IsZero() || !f.Caller.IsZero() || len(f.Objects) > 0
}

// Matches reports whether the filter selects an entry, regardless of its limit.
func (f *Filter) Matches(e *Entry) bool {
	switch {
	case !f.Parent.IsZero() && f.Parent != e.At.Parent,
		f.Zone != nil && *f.Zone != e.At.Zone,
		len(f.Classes) > 0 && !slices.Contains(f.Classes, e.Class),
		f.Field != "" && f.Field != e.Field,
		f.Key != nil && (e.Key == nil || *f.Key != *e.Key),
		f.Kind != "" && f.Kind != e.Kind,
		f.Tx != 0 && f.Tx != e.Tx,
		e.Time().Before(f.Since),
		!f.Until.IsZero() && e.Time().After(f.Until),
		!f.Before.IsZero() && e.ID.Compare(f.Before) >= 0:
		return false
	case !f.NamesSubject():
		return true
	}

	owned := !f.Owner.IsZero() && f.Owner == e.Owner
	called := !f.Caller.IsZero() && f.Caller == e.By.Account
	return owned || called || slices.Contains(f.Objects, e.Object)
}

// Newest returns the newest entries of a list, each once and the newest first. It reorders the list.
func (f *Filter) Newest(list []Entry) []Entry {
	slices.SortFunc(list, func(a, b Entry) int { return b.ID.Compare(a.ID) })
	list = slices.CompactFunc(list, func(a, b Entry) bool { return a.ID == b.ID })
	if f.Limit > 0 && len(list) > f.Limit {
		return list[:f.Limit]
	}
	return list
}
