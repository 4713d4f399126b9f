package aicore

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/rights"
)

// revealedFor is for how long, at least, agents are taken to be loading what was revealed.
const revealedFor = int64(500 * time.Millisecond)

// sightWords are the keywords of the fields that decide who sees an object.
const sightWords = fields.Hidden | fields.Watch | fields.PartyID

// reveals remembers the recent changes by which clients may see more. It only suggests listeners: listeners.go checks
// each one against the present values.
type reveals struct {
	newer, older map[revealed][]*Object // the objects whose fields have changed
	since        int64                  // when newer was begun
}

// revealed is what a change has revealed. Only one member is set.
type revealed struct {
	shown  do.ID  // it has stopped hiding
	listed do.ID  // a watch field has begun to name it
	party  uint64 // an object has joined it
}

// age forgets what is too old.
func (r *reveals) age(now int64) {
	switch passed := now - r.since; {
	case passed >= 2*revealedFor:
		*r = reveals{since: now}
	case passed >= revealedFor:
		*r = reveals{older: r.newer, since: now}
	}
}

func (r *reveals) add(what revealed, by *Object) {
	if r.newer == nil {
		r.newer = map[revealed][]*Object{}
	}
	if list := r.newer[what]; !slices.Contains(list, by) {
		r.newer[what] = append(list, by)
	}
}

// by returns the objects that have revealed something. Some may be there twice.
func (r *reveals) by(what revealed) []*Object { return slices.Concat(r.older[what], r.newer[what]) }

// hasSecrets reports whether the game has hidden objects or watched fields.
func (s *State) hasSecrets() bool {
	return s.ClusterSchema != nil && s.ClusterSchema.Marks().Any(fields.Hidden|fields.Watched)
}

// noteReveal is told of a value that is to replace the saved one.
func (o *Object) noteReveal(f *do.Field, value []byte) {
	if !f.Keywords.Any(sightWords) || !o.s.hasSecrets() {
		return
	}

	r, old := &o.s.reveals, o.Values[f.Slot]
	r.age(o.s.Now())

	switch {
	case bytes.Equal(old, value):
	case f.Keywords.Has(fields.Hidden):
		if isTrue(old) {
			r.add(revealed{shown: o.ID}, o)
		}
	case !o.ownedByClient():
	case f.Keywords.Has(fields.PartyID):
		if party := partyIn(value); party != 0 {
			r.add(revealed{party: party}, o)
		}
	default:
		for id := range namedOnlyBy(value, old) {
			r.add(revealed{listed: id}, o)
		}
	}
}

func (o *Object) ownedByClient() bool {
	return rights.Owner(o.Owner)
}

func isTrue(value []byte) bool {
	is, _, err := fields.ReadBool(value)
	return err == nil && is
}

func partyIn(value []byte) uint64 {
	party, _, _ := fields.ReadUint(value) // 0 if it is unset
	return party
}

// namedBy iterates over the ids in the value of a watch field, which is one id or a list.
func namedBy(value []byte) iter.Seq[do.ID] {
	return func(yield func(do.ID) bool) {
		rest := value
		if _, items, err := fields.ReadArrayHeader(value); err == nil {
			rest = items
		}

		for len(rest) > 0 {
			id, next, err := fields.ReadBin(rest)
			if err != nil || len(id) != len(do.ID{}) || !yield(do.ID(id)) {
				return
			}
			rest = next
		}
	}
}

// namesID reports whether the value of a watch field has an id.
func namesID(value []byte, id do.ID) bool {
	if !bytes.Contains(value, id[:]) {
		return false
	}

	for named := range namedBy(value) {
		if named == id {
			return true
		}
	}
	return false
}

// namedOnlyBy iterates over the ids that one value of a watch field has and another lacks. It is fastest if both have
// the same order.
func namedOnlyBy(value, other []byte) iter.Seq[do.ID] {
	return func(yield func(do.ID) bool) {
		rest := other
		for id := range namedBy(value) {
			if _, after, found := bytes.Cut(rest, id[:]); found {
				rest = after
			} else if !id.IsZero() && !bytes.Contains(other, id[:]) && !yield(id) {
				return
			}
		}
	}
}
