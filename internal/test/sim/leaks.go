package sim

import (
	"fmt"
	"math"
	"regexp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// leaks searches every byte that an agent writes for markers, without decoding any frame. For each one that it finds,
// there must have been a moment at which the spy had that value and the session was allowed to see it.
//
// That is exact for the spy's own fields, whose changes have one order. Its ancestors and the session's rights are
// other objects, of which an agent hears a little earlier or later. dismissals.go and mules.go check the cases in
// which it must have heard of them.
type leaks struct {
	w       *world
	markers int
	lives   map[do.ID][]*phase // of all objects, ascending by time; only looked up
	owned   map[do.Channel][]*phase
	shown   map[string][]showing // by marker

	dismissals map[string]dismissal // by marker
}

func newLeaks(w *world) *leaks {
	return &leaks{
		w: w, lives: map[do.ID][]*phase{}, owned: map[do.Channel][]*phase{}, shown: map[string][]showing{},
		dismissals: map[string]dismissal{},
	}
}

// phase is an object between two of its changes.
type phase struct {
	id          do.ID
	class       *do.Class
	version     do.Version
	values      fields.Map
	parent      do.ID
	owner       do.Channel
	rights      []string // of its owner
	from, until int64
}

// showing is a phase in which a field had a marker.
type showing struct {
	*phase
	field *do.Field
}

var markerPattern = regexp.MustCompile(`<marker \d+>`)

// marker returns a text that no value has had before.
func (l *leaks) marker() string {
	l.markers++
	return fmt.Sprintf("<marker %d>", l.markers)
}

// observe records what a State says about an object. l may be nil.
func (l *leaks) observe(m wire.Message) {
	if l == nil {
		return
	}

	for _, e := range entriesOf(m.Body) {
		l.change(e.DO, e.Version, e.Fields, func(p *phase) {
			p.class, p.parent, p.owner = l.w.schema.ByNumber(e.Class), e.Location.Parent, e.Owner
		})
	}
	switch b := m.Body.(type) {
	case *wire.Update:
		l.change(b.DO, b.Version, b.Fields, func(*phase) {})
	case *wire.ChangingLocation:
		l.change(b.DO, b.Version, fields.EmptyMap(), func(p *phase) { p.parent = b.New.Parent })
	case *wire.ChangingOwner:
		l.change(b.DO, b.Version, fields.EmptyMap(), func(p *phase) { p.owner = b.New })
	case *wire.Deleted:
		l.change(b.DO, b.Version, fields.EmptyMap(), func(p *phase) { p.owner = do.Channel{} })
	}
}

// change begins the next phase of an object, unless a standby only repeats an earlier one.
func (l *leaks) change(id do.ID, v do.Version, set fields.Map, edit func(*phase)) {
	last := &phase{id: id, values: fields.EmptyMap()}
	if life := l.lives[id]; len(life) > 0 {
		last = life[len(life)-1]
	}
	next := *last
	edit(&next)
	if next.class == nil || v.Compare(last.version) < 0 {
		return
	}

	last.until = l.w.now
	next.version, next.from, next.until = v, l.w.now, math.MaxInt64
	next.values = fields.Merge(last.values, set)
	for f, value := range fieldset.Entries(next.class, next.values) {
		for _, marker := range markerPattern.FindAll(value, -1) {
			l.shown[string(marker)] = append(l.shown[string(marker)], showing{&next, f})
		}
	}

	next.values = next.values.Filter(func(n fields.Number) bool { return next.class.Field(n).Stored() })
	next.rights = rightsIn(id, next.class, next.values)
	l.lives[id] = append(l.lives[id], &next)
	l.owned[next.owner] = append(l.owned[next.owner], &next)
}

// search checks bytes that were written to a session. l may be nil.
func (l *leaks) search(c *conn, b []byte) {
	if l == nil || c == nil {
		return
	}

	for _, marker := range markerPattern.FindAll(b, -1) {
		all := l.shown[string(marker)]
		i := slices.IndexFunc(all, func(s showing) bool { return l.allows(c, s, l.dismissals[string(marker)]) })
		switch {
		case len(all) == 0:
			l.w.problem("%s was sent %s, which no State has published", c.who.name, marker)
		case i < 0:
			l.w.problem("%s was sent the secret %s in %s of %s",
				c.who.name, marker, all[0].field.Name, l.w.nameOf(all[0].id))
		case all[i].field.Keywords.Has(fields.Watched):
			l.w.count.WatchedShown++
		case hiddenIn(all[i].class, all[i].values):
			l.w.count.HiddenShown++
		}
	}
}

// allows reports whether a session may have a value that a field had in one phase. d may be zero.
func (l *leaks) allows(c *conn, s showing, d dismissal) bool {
	view := clearance{leaks: l, session: do.Session(c.session), since: s.from - arriving, visited: map[do.ID]bool{}}
	if c.agent.astray(s.from) {
		view.since = 0
	} else {
		view.dismissal = d
	}
	if view.dismissal.ejected == view.session {
		return false
	}

	words := s.field.Keywords
	asOwner := words.Has(fields.OwnRecv) && view.had("Owner", s.id)
	if words.Has(fields.Watched) && !asOwner && !view.had("Open", s.id) {
		return false
	}
	return view.sees(s.phase)
}

// clearance is what a session was allowed at any time since some moment.
type clearance struct {
	*leaks
	session do.Channel
	since   int64
	visited map[do.ID]bool

	dismissal dismissal
}

func (c clearance) had(kind string, to any) bool {
	wanted := right(kind, to)
	return slices.ContainsFunc(c.owned[c.session], func(p *phase) bool {
		return p.until >= c.since && slices.Contains(p.rights, wanted) && !c.dismissal.voids(c.leaks, p, wanted)
	})
}

// orphaned reports whether a phase has outlasted its parent, which then hides it no longer.
func (c clearance) orphaned(p *phase) bool {
	died := c.w.told.died[p.parent]
	return died != 0 && p.until >= died
}

func (c clearance) sees(p *phase) bool {
	switch {
	case c.had("Owner", p.id), c.had("Sight", p.id):
		return true
	case hiddenIn(p.class, p.values) && !c.had("Party", partyIn(p.class, p.values)), c.visited[p.parent]:
		return false
	case !slices.Contains(c.w.spies, p.parent), len(c.lives[p.parent]) == 0, c.orphaned(p):
		return true
	}

	c.visited[p.parent] = true
	return slices.ContainsFunc(c.lives[p.parent], func(above *phase) bool {
		return above.until >= c.since && c.sees(above)
	})
}
