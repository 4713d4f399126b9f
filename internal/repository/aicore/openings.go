package aicore

import (
	"maps"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
)

// opening is a request to a parent for the objects in some of its zones.
type opening struct {
	context uint32
	parent  do.ID
	zones   []do.Zone // sorted
	asked   bool      // the request was sent
	askedAt uint64    // openings.accounts at that moment
	last    bool      // the list is complete
	listed  map[do.ID]bool
	missing map[do.ID]bool // listed, and not accounted for
	claims  map[do.ID]bool // of objects in taken zones, without an answer
	timer   *loop.Timer
}

func (p *opening) complete() bool { return p.last && len(p.claims)+len(p.missing) == 0 }

// openings knows which objects the openings of an AI wait for. An entry, or the news that an object is gone, accounts
// for the object in every opening that has asked by then, even if that lists it only later (rule 113). An entry from
// before the request may be left from an earlier subscription.
type openings struct {
	open      map[*opening]bool
	missedBy  map[do.ID][]*opening
	claimedBy map[do.ID][]*opening
	toCheck   []*opening // these may have become complete

	accounts  uint64           // how often an object has been accounted for
	accounted map[do.ID]uint64 // accounts after each object's last time, as far as an opening may need that
	pruneAt   int              // the size of accounted at which prune looks at it again
}

func newOpenings() openings {
	return openings{
		open: map[*opening]bool{}, accounted: map[do.ID]uint64{},
		missedBy: map[do.ID][]*opening{}, claimedBy: map[do.ID][]*opening{},
	}
}

func (ops *openings) add(parent do.ID, zones []do.Zone) *opening {
	p := &opening{parent: parent, zones: zones}
	p.listed, p.missing, p.claims = map[do.ID]bool{}, map[do.ID]bool{}, map[do.ID]bool{}
	ops.open[p] = true
	return p
}

func (ops *openings) remove(p *opening) {
	delete(ops.open, p)
	for id := range p.missing {
		unlist(ops.missedBy, id, p)
	}
	for id := range p.claims {
		unlist(ops.claimedBy, id, p)
	}
}

func (ops *openings) noteAsked(p *opening) { p.asked, p.askedAt = true, ops.accounts }

// list notes that the parent has listed an object without its entry.
func (ops *openings) list(p *opening, id do.ID) {
	p.listed[id] = true
	if !p.missing[id] && !ops.isAccounted(p, id) {
		p.missing[id] = true
		ops.missedBy[id] = append(ops.missedBy[id], p)
	}
}

func (ops *openings) isAccounted(p *opening, id do.ID) bool {
	return p.asked && ops.accounted[id] > p.askedAt
}

// account notes that an object's entry has come, or that the object is gone.
func (ops *openings) account(id do.ID) {
	if len(ops.open) == 0 {
		return
	}

	ops.accounts++
	ops.accounted[id] = ops.accounts
	for _, p := range ops.missedBy[id] {
		delete(p.missing, id)
		ops.check(p)
	}
	delete(ops.missedBy, id)
}

// claim lets an opening wait for the answer to the claim of an object.
func (ops *openings) claim(p *opening, id do.ID) {
	if !p.claims[id] {
		p.claims[id] = true
		ops.claimedBy[id] = append(ops.claimedBy[id], p)
	}
}

// claimed notes that the claim of an object has its answer.
func (ops *openings) claimed(id do.ID) {
	for _, p := range ops.claimedBy[id] {
		delete(p.claims, id)
		ops.check(p)
	}
	delete(ops.claimedBy, id)
}

// check offers an opening to nextComplete if it is complete now.
func (ops *openings) check(p *opening) {
	if p.complete() {
		ops.toCheck = append(ops.toCheck, p)
	}
}

// nextComplete returns an opening that waits for nothing any more, or nil. The caller removes it.
func (ops *openings) nextComplete() *opening {
	for len(ops.toCheck) > 0 {
		p := ops.toCheck[0]
		ops.toCheck[0], ops.toCheck = nil, ops.toCheck[1:]
		if ops.open[p] && p.complete() {
			return p
		}
	}
	return nil
}

// prune forgets the objects that were accounted for before any of the present openings asked.
func (ops *openings) prune() {
	if len(ops.open) == 0 {
		ops.accounted, ops.pruneAt = map[do.ID]uint64{}, 0
	}
	if len(ops.accounted) <= ops.pruneAt {
		return
	}

	oldest := ops.accounts
	for p := range ops.open {
		if p.asked {
			oldest = min(oldest, p.askedAt)
		}
	}
	maps.DeleteFunc(ops.accounted, func(_ do.ID, at uint64) bool { return at <= oldest })
	ops.pruneAt = 2*len(ops.accounted) + len(ops.open)
}
