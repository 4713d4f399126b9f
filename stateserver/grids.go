package stateserver

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// grids keeps the geometry of a grid from changing while cells are stored. A row has only the number of its zone, which
// would then mean another place.
//
// A message that gives a parent a new geometry waits for a trial in the database, and may be refused. A geometry that a
// parent has got is then recorded in the background. That also finds one that had no trial, such as that of a row which
// was changed while its object was not in memory. The parent then gets the recorded geometry back.
//
// Nothing of this is in images. A successor handles the waiting messages anew, and records the grids that it gets.
type grids struct {
	state *State

	trials   []*gridQuestion // they go first
	unsure   []do.ID         // parents whose geometry may not be recorded
	queued   map[do.ID]bool  // the members of unsure; true: the parent was deleted
	verdicts recent[do.ID, gridVerdict]

	open    *gridQuestion // only one at a time, so that none overtakes another
	retryAt int64         // after a failure, nothing is recorded before
}

// gridClaim is a geometry that a message gives to a parent.
type gridClaim struct {
	parent   do.ID
	geometry string
}

// gridQuestion is a trial, or without a block the recording of a geometry.
type gridQuestion struct {
	gridClaim
	block   *block
	context uint32
	until   int64 // then it counts as lost
}

// gridVerdict is the outcome of a trial, which its message finds when it is handled again.
type gridVerdict struct {
	geometry string
	refusal  *wire.Failed
}

// errGridKept is wrapped by the error about a parent that has got its recorded geometry back.
var errGridKept = errors.New("the grid was set back")

// grid returns the grid of an object, which may be nil. It is zero if there is none.
func (o *object) grid() do.Grid {
	if o == nil || !o.class.Marks().Has(fields.Grid) {
		return do.Grid{}
	}
	g, _ := fieldset.ParseGrid(o.value(o.class.Marked(fields.Grid).Slot)) // it was checked when it was stored
	return g
}

// mayStoreCells reports whether there may be rows below an object.
func (gs *grids) mayStoreCells(id do.ID) bool {
	o := gs.state.objects[id]
	return id.IsWellKnown() || o != nil && o.persistent() && hasRowsBelow(id, o.class, o.row().parent)
}

// claims returns the geometry among the checked values of a creation or a set, if it needs a trial.
func (gs *grids) claims(id do.ID, k *class, values fields.Map) []gridClaim {
	s := gs.state
	if !s.hasPlaces || !k.Marks().Has(fields.Grid) || !gs.mayStoreCells(id) || s.restorer.loading[id] != nil {
		return nil
	}

	f := k.Marked(fields.Grid)
	value, given := k.parts(values.Filter(func(n fields.Number) bool { return k.Field(n) != nil })).Get(f.Number)
	if !given {
		return nil
	}

	next, _ := fieldset.ParseGrid(value)
	geometry := persist.Geometry(next)
	if geometry == "" || geometry == persist.Geometry(s.objects[id].grid()) {
		return nil
	}
	return []gridClaim{{id, geometry}}
}

// admit decides about the claims of a message. If one needs a trial first, the message waits in the lines of ids, or of
// the objects that it concerns if ids is nil, and is then handled again.
func (gs *grids) admit(m *wire.Message, ids []do.ID, claims []gridClaim) (refusal *wire.Failed, waits bool) {
	for i, c := range claims {
		if slices.ContainsFunc(claims[i+1:], func(later gridClaim) bool { return later.parent == c.parent }) {
			continue
		}

		verdict, known := gs.verdicts.get(c.parent, gs.state.now)
		if !known || verdict.geometry != c.geometry {
			if ids == nil {
				ids = concerns(m)
			}
			trial := &gridQuestion{gridClaim: c, block: &block{ids: ids, until: untilGridTried}}
			gs.state.waits.blockFor(trial.block, m)
			gs.trials = append(gs.trials, trial)
			return nil, true
		}
		if verdict.refusal != nil {
			gs.verdicts.drop(c.parent)
			return verdict.refusal, false
		}
	}
	return nil, false
}

// changed is called when an object may have got a grid, or its first rows below it.
func (gs *grids) changed(o *object) {
	if o.class.Marks().Has(fields.Grid) && gs.state.hasPlaces && gs.mayStoreCells(o.id) {
		gs.verdicts.drop(o.id)
		gs.enqueue(o.id, false)
	}
}

// reviewAll has all grids in memory recorded. It is for a State that takes over, or has a new schema.
func (gs *grids) reviewAll() {
	s := gs.state
	if !s.hasPlaces || !s.schema.Marks().Has(fields.Grid) {
		return
	}

	var parents []*object
	for _, o := range s.objects {
		if o.class.Marks().Has(fields.Grid) {
			parents = append(parents, o)
		}
	}
	slices.SortFunc(parents, func(a, b *object) int { return a.id.Compare(b.id) })
	for _, o := range parents {
		gs.changed(o)
	}
}

func (gs *grids) enqueue(id do.ID, deleted bool) {
	if _, has := gs.queued[id]; !has {
		gs.unsure = append(gs.unsure, id)
	}
	gs.queued[id] = deleted
}

// step asks the next question, unless one is open.
func (gs *grids) step(out *wire.Outbox) {
	s := gs.state
	if gs.due() == 0 || s.deposed {
		return
	}

	if gs.open == nil && len(gs.trials) > 0 {
		trial := gs.trials[0]
		gs.trials = gs.trials[1:]
		gs.try(trial, out)
	}

	for gs.open == nil && len(gs.unsure) > 0 && s.now >= gs.retryAt {
		id := gs.unsure[0]
		gs.unsure = gs.unsure[1:]

		if geometry := persist.Geometry(s.objects[id].grid()); geometry != "" || gs.queued[id] {
			gs.begin(&gridQuestion{gridClaim: gridClaim{id, geometry}})
			out.SendTo(database, s.self, &wire.DBGrid{Context: gs.open.context, Parent: id, Geometry: geometry})
		}
		delete(gs.queued, id)
	}
}

func (gs *grids) begin(q *gridQuestion) {
	q.context = gs.state.newContext()
	q.until = gs.state.now + int64(gs.state.cfg.AnswerTimeout)
	gs.open = q
}

// try sends a trial when the database has the creations, moves and deletions that this State has done before.
func (gs *grids) try(q *gridQuestion, out *wire.Outbox) {
	s := gs.state
	gs.begin(q)

	var unwritten []do.ID
	for _, w := range s.rows.dirtyRows() {
		_, placed := w.unwritten(decl.PlaceField)
		_, createdOrErased := w.unwritten(kindField)
		if placed || createdOrErased {
			unwritten = append(unwritten, w.id)
		}
	}

	s.rows.await(unwritten, false, func(_ wire.Code, _ string, out *wire.Outbox) {
		if gs.open != q {
			return
		}
		old := s.objects[q.parent].grid()
		out.SendTo(database, s.self, &wire.DBGrid{
			Context: q.context, Parent: q.parent, Geometry: q.geometry,
			Old: persist.Geometry(old), InUse: gs.inUse(q.parent, old), Trial: true,
		})
	}, out)
}

// inUse reports whether a cell is awake, or has a persistent object in memory. The database may not know of either yet.
func (gs *grids) inUse(parent do.ID, g do.Grid) bool {
	s := gs.state
	for number, z := range s.paging.byParent[parent] {
		if !z.Whole && g.Contains(number) {
			return true
		}
	}

	persistent := func(c *child) bool { return s.class(c.class) != nil && s.class(c.class).persistent }
	f := s.families[parent]
	return f != nil && slices.ContainsFunc(f.places, func(p *place) bool {
		return g.Contains(p.loc.Zone) &&
			(slices.ContainsFunc(p.members, (*object).persistent) || slices.ContainsFunc(p.away, persistent))
	})
}

// awaits reports whether an answer with a context is that to the open question.
func (gs *grids) awaits(context uint32) bool { return gs.open != nil && gs.open.context == context }

// answered ends the open question.
func (gs *grids) answered(code wire.Code, text string, out *wire.Outbox) error {
	s, q := gs.state, gs.open
	gs.open = nil
	o := s.objects[q.parent]

	switch {
	case q.block != nil:
		gs.decide(q, code, text)
	case code == wire.CodeOK, persist.Geometry(o.grid()) != q.geometry:
	case code == wire.CodeDenied && o != nil && s.waits.blockOf(o.id) == nil:
		return gs.setBack(o, text, out)
	case code == wire.CodeDenied, passes(code):
		gs.retryAt = s.now + int64(time.Second)
		gs.enqueue(q.parent, o == nil)
	}
	return nil
}

// decide notes the outcome of a trial, and lets its message go on. A parent gets its first grid even if the database
// does not answer, so that a game can start during an outage.
func (gs *grids) decide(q *gridQuestion, code wire.Code, text string) {
	s := gs.state
	verdict := gridVerdict{geometry: q.geometry}
	switch {
	case code == wire.CodeDenied:
		verdict.refusal = refused(code, movesCells(q.gridClaim, text))
	case code != wire.CodeOK && s.objects[q.parent].grid() != do.Grid{}:
		verdict.refusal = refused(wire.CodeAway, "a grid can change only if the database has none of its cells: "+text)
	}

	gs.verdicts.add(q.parent, verdict, s.now)
	s.release(q.block)
}

func movesCells(c gridClaim, recorded string) string {
	return fmt.Sprintf("the cells of %s are stored with the grid {%s}, and {%s} would move them: "+
		"keep the grid, or add the step migrate.Regrid", c.parent, recorded, c.geometry)
}

// setBack gives a parent the geometry with which its cells are stored. It always returns an error, for the log.
func (gs *grids) setBack(o *object, recorded string, out *wire.Outbox) error {
	wrong := o.grid()
	right, err := persist.WithGeometry(wrong, recorded)
	if err != nil {
		return fmt.Errorf("stateserver: the recorded grid of %s: %w", o.id, err)
	}

	set := fields.MapOf(fields.Pair{Number: o.class.Marked(fields.Grid).Number, Value: fieldset.EncodeGrid(right)})
	c, _, _ := gs.state.sets.check(o.class, set) // the grid is valid
	gs.state.sets.apply(o, set, c, o.channel(), true, out)
	return fmt.Errorf("stateserver: %w: %s", errGridKept,
		movesCells(gridClaim{o.id, persist.Geometry(wrong)}, recorded))
}

// expire ends a question whose answer is overdue.
func (gs *grids) expire(out *wire.Outbox) {
	if gs.open != nil && gs.state.now >= gs.open.until {
		_ = gs.answered(wire.CodeTimeout, noAnswer, out) // only CodeDenied has an error
	}
}

// due returns when there is something to do, or 0 if there is nothing.
func (gs *grids) due() int64 {
	switch images := &gs.state.images; {
	case gs.open != nil:
		return gs.open.until
	case len(gs.trials)+len(gs.unsure) == 0 || !images.serves || images.partial:
		return 0
	}
	return max(gs.retryAt, 1)
}
