package watch

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"strconv"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/stateserver"
)

// Kind says what a Change did.
type Kind uint8

// The kinds of changes.
const (
	note Kind = iota // no change, but a part of an Author
	Set
	Moved
	Given
	Created
	Activated
	Deleted
	Unloaded // it has left memory, and its row stays
)

func (k Kind) String() string {
	return [...]string{"note", "set", "move", "owner", "create", "activate", "delete", "unload"}[k]
}

// Begins reports whether the object was not in memory before the change.
func (k Kind) Begins() bool { return k == Created || k == Activated }

// Ends reports whether the object is not in memory after the change.
func (k Kind) Ends() bool { return k == Deleted || k == Unloaded }

// Change is an entry of the history. It is immutable.
type Change struct {
	Stamp Stamp
	Kind  Kind
	Dot   // the object before the change; a new one as it begins
	Field *do.Field
	// Old and New are the values of a Set, nil for none. If the object leaves memory, Old is the result of Values.
	Old, New []byte
	To       do.Channel // the new location of Moved, or the new owner of Given
	Cause    Cause
	By       *Author
}

// size estimates the memory of a change. Authors are often shared, so that errs on the safe side.
func (c *Change) size() int {
	return int(unsafe.Sizeof(*c)+unsafe.Sizeof(*c.By)) + len(c.Name) + cap(c.Old) + cap(c.New)
}

// Stamp names a change, and orders it among those of all daemons.
type Stamp struct {
	Unix   int64 // nanoseconds
	Serial uint64
}

// Compare orders stamps: a later one is greater.
func (s Stamp) Compare(o Stamp) int {
	return cmp.Or(cmp.Compare(s.Unix, o.Unix), cmp.Compare(s.Serial, o.Serial))
}

func (s Stamp) String() string {
	return strconv.FormatInt(s.Unix, 36) + "-" + strconv.FormatUint(s.Serial, 36)
}

// ParseStamp parses the result of String.
func ParseStamp(text string) (s Stamp, err error) {
	unix, serial, _ := strings.Cut(text, "-")
	var other error
	s.Unix, err = strconv.ParseInt(unix, 36, 64)
	s.Serial, other = strconv.ParseUint(serial, 36, 64)
	return s, errors.Join(err, other)
}

// Keeps reports whether the history has the changes of a field.
func Keeps(f *do.Field) bool {
	return f.Kind == do.FieldState && !f.Keywords.Has(fields.Latest) && !secret.Is(f)
}

// Values returns a copy of the values of an object that the history may have.
func Values(object stateserver.Object) fields.Map {
	var pairs []fields.Pair
	for _, f := range object.Class().Stored() {
		if v := object.Value(f); v != nil && Keeps(f) {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: v})
		}
	}
	return fields.MapOf(pairs...)
}

// PastDot describes an object by the fields that the history has.
func PastDot(object stateserver.Object) Dot { return dotOf(object, Keeps) }

func (o *observer) recordSet(object stateserver.Object, f *do.Field, value []byte, by do.Channel) {
	if fields.IsNil(value) {
		value = nil
	}
	old := object.Value(f)
	if !Keeps(f) || f.Stored() && bytes.Equal(old, value) {
		return
	}
	o.record(&Change{Kind: Set, Dot: PastDot(object), Field: f, Old: bytes.Clone(old), New: bytes.Clone(value)}, by)
}

func (o *observer) record(c *Change, by do.Channel) {
	c.Cause, c.By = o.blame(by)
	o.watch.history.add(o.state.Now(), c)
}

// HasHistory reports whether the history is on.
func (w *Watch) HasHistory() bool { return w.history != nil }

// Changes returns the changes so far, oldest first, and the time before which they were not kept. State servers do not wait for the caller.
func (w *Watch) Changes() (changes iter.Seq[*Change], oldest time.Time) {
	all := w.history.all()
	return func(yield func(*Change) bool) {
		for c := range all {
			if c.Kind != note && !yield(c) {
				return
			}
		}
	}, w.history.since()
}

// chunkSize is the most changes that are dropped at once.
const chunkSize = 64

// ring has the changes of all States of a daemon, so that they outlive the move of a shard. Entries are appended to chunks, which are dropped
// whole and never used again. So a reader holds the lock only to copy the list of chunks.
type ring struct {
	keep  time.Duration
	limit int // bytes

	mu sync.Mutex
	// Guarded by mu.
	chunks []chunk
	bytes  int
	last   Stamp
	oldest int64
}

type chunk struct {
	changes []Change
	bytes   int
}

func (r *ring) add(unix int64, c *Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = Stamp{max(unix, r.last.Unix), r.last.Serial + 1} // each State has its own idea of the time
	c.Stamp = r.last
	// Large values get small chunks, or dropping one would empty the ring.
	if n := len(r.chunks); n == 0 || len(r.chunks[n-1].changes) == chunkSize || r.chunks[n-1].bytes > r.limit/16 {
		r.chunks = append(r.chunks, chunk{changes: make([]Change, 0, chunkSize)})
	}
	last, size := &r.chunks[len(r.chunks)-1], c.size()
	last.changes, last.bytes = append(last.changes, *c), last.bytes+size
	for r.bytes += size; r.bytes > r.limit; {
		r.drop()
	}
}

// drop drops the oldest chunk.
func (r *ring) drop() {
	first := r.chunks[0]
	r.oldest = max(r.oldest, first.changes[len(first.changes)-1].Stamp.Unix+1)
	r.chunks[0] = chunk{}
	r.chunks, r.bytes = r.chunks[1:], r.bytes-first.bytes
}

func (r *ring) expire(now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.oldest = max(r.oldest, now-int64(r.keep))
	for len(r.chunks) > 0 && r.chunks[0].changes[len(r.chunks[0].changes)-1].Stamp.Unix < r.oldest {
		r.drop()
	}
}

// all returns the entries that are there now, oldest first. r may be nil.
func (r *ring) all() iter.Seq[*Change] {
	if r == nil {
		return func(func(*Change) bool) {}
	}
	r.mu.Lock()
	chunks, oldest := append([]chunk(nil), r.chunks...), r.oldest
	r.mu.Unlock()
	return func(yield func(*Change) bool) {
		for _, chunk := range chunks {
			for i := range chunk.changes {
				if c := &chunk.changes[i]; c.Stamp.Unix >= oldest && !yield(c) {
					return
				}
			}
		}
	}
}

// since returns the time from which on nothing was dropped. r may be nil.
func (r *ring) since() time.Time {
	if r == nil {
		return time.Time{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Unix(0, r.oldest)
}
