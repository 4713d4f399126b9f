package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/wire"
)

// revivals gives active objects the values of fields that have come back into the schema. Clients are sent those of a field that was
// retired. A field that was removed altogether has its values only in the rows, so each object waits until its row is read again.
type revivals struct {
	state *State

	open   map[do.ID]*revival
	left   []do.ID // of open, those that are not being read yet
	flying int
}

// revival is an object that lacks the values of some fields.
type revival struct {
	object  *object
	numbers []fields.Number
	block   *block // nil while the object has another one
	asked   bool
}

// maxRevivals is how many rows are read at a time, which leaves the database free for others.
const maxRevivals = 256

// begin is called when the State has learned a schema. before has the classes of the one before.
func (rv *revivals) begin(before []*class, out *wire.Outbox) {
	s := rv.state
	shown, stored := map[uint32][]fields.Number{}, map[uint32][]fields.Number{}
	for _, old := range before {
		for _, f := range s.class(old.number).stored {
			switch was := old.Field(f.Number); {
			case was == nil && old.Declares(f.Number) && f.Keywords.Has(fields.DB):
				stored[old.number] = append(stored[old.number], f.Number)
			case was != nil && evolve.Retired(was) && !evolve.Retired(f.Field):
				shown[old.number] = append(shown[old.number], f.Number)
			}
		}
	}
	if len(shown)+len(stored) == 0 {
		return
	}
	for _, id := range sortedIDs(s.objects) {
		o := s.objects[id]
		rv.show(o, shown[o.class.number], out)
		numbers := stored[o.class.number]
		switch r := rv.open[id]; {
		case len(numbers) == 0 || o.row() == nil:
		case r != nil:
			r.numbers = slices.Concat(r.numbers, numbers)
		default:
			rv.open[id], rv.left = &revival{object: o, numbers: numbers}, append(rv.left, id)
			rv.hold(rv.open[id])
		}
	}
}

// hold blocks an object, unless something else does. It reports whether the revival has the block.
func (rv *revivals) hold(r *revival) bool {
	if w := &rv.state.waits; r.block == nil && w.blockOf(r.object.id) == nil {
		r.block = &block{ids: []do.ID{r.object.id}, until: untilLoaded}
		w.block(r.block)
	}
	return r.block != nil
}

// show sends the values of some fields to all who may see them.
func (rv *revivals) show(o *object, numbers []fields.Number, out *wire.Outbox) {
	var pairs []fields.Pair
	for _, n := range numbers {
		if f := o.class.Field(n); f != nil && o.value(f.Slot) != nil {
			pairs = append(pairs, fields.Pair{Number: n, Value: o.value(f.Slot)})
		}
	}
	if len(pairs) == 0 {
		return
	}
	s, set := rv.state, fields.MapOf(pairs...)
	if c, code, _ := s.sets.check(o.class, set); code == wire.CodeOK {
		c.latest = false // nothing repeats it
		s.sets.announce(o, set, c, o.channel(), o.ai, out)
	}
}

// step asks for the next rows.
func (rv *revivals) step(out *wire.Outbox) {
	for n := len(rv.left); n > 0 && rv.flying < maxRevivals; n-- {
		id := rv.left[0]
		rv.left = rv.left[1:]
		switch r := rv.open[id]; {
		case rv.state.objects[id] != r.object:
			rv.end(r)
		case !rv.hold(r):
			rv.left = append(rv.left, id)
		default:
			rv.flying++
			rv.ask(r, out)
		}
	}
}

func (rv *revivals) ask(r *revival, out *wire.Outbox) {
	s := rv.state
	r.asked = true
	out.SendTo(database, s.self, &wire.DBGet{Context: s.requests.ask(&dbRequest{revival: r}), DO: r.object.id})
}

// loaded takes the missing values from a row.
func (rv *revivals) loaded(r *revival, row fields.Map, out *wire.Outbox) {
	s, o := rv.state, r.object
	set := row.Filter(func(n fields.Number) bool { return slices.Contains(r.numbers, n) })
	if c, code, _ := s.sets.check(o.class, set); code == wire.CodeOK && s.objects[o.id] == o {
		s.sets.apply(o, set, c, o.channel(), false, out)
	}
	rv.end(r)
}

// refused asks again, at once if the request has taken its time, or else after a pause.
func (rv *revivals) refused(r *revival, code wire.Code, out *wire.Outbox) {
	switch s := rv.state; {
	case !passes(code):
		rv.end(r)
	case code == wire.CodeTimeout:
		rv.ask(r, out)
	default:
		pause := &dbRequest{revival: r} // which nobody answers
		s.requests.ask(pause)
		pause.at += askAgain - int64(s.cfg.AnswerTimeout)
	}
}

func (rv *revivals) end(r *revival) {
	if delete(rv.open, r.object.id); r.asked {
		rv.flying--
	}
	if r.block != nil {
		rv.state.release(r.block)
	}
}

// late returns an object of an AI that still lacks values, if there is one: the last, which is likely to get them after all others.
func (rv *revivals) late(ai do.Channel) []do.ID {
	for _, id := range slices.Backward(sortedIDs(rv.open)) {
		if r := rv.open[id]; r.block != nil && r.object.ai == ai {
			return []do.ID{id}
		}
	}
	return nil
}
