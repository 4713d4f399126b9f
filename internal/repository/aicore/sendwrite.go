package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// SendWrite sends a write, which its answer will settle.
func (s *State) SendWrite(w *Write) {
	for i := range w.Ops {
		if o := w.Ops[i].Object; w.Ops[i].Kind == OpCreate {
			w.Done = append(w.Done, func(err error) { s.creations.answered(o, err) })
		} else if w.Ops[i].Kind == OpMove && w.OfTick() {
			s.steps.behind = o.ID
		}
	}
	if s.failure != nil {
		s.Writes.Refuse(w, Refusal{Err: s.failure})
		return
	}
	s.unstored.note(s, w)
	for _, f := range s.features {
		f.Watch(w)
	}
	alone := w.Reply == nil && !w.Refusable && !w.Ejects() && len(w.After)+len(w.Expect) == 0 && len(w.Ops) == 1 &&
		len(w.Ops[0].Listeners())+len(w.Ops[0].Secrecy()) == 0
	if alone && hasPlainMessage(w, &w.Ops[0]) && !s.CreatesEntries(&w.Ops[0]) {
		s.writeOne(w, &w.Ops[0])
		return
	}
	b := &wire.Bundle{Context: w.Context, DO: w.Lead().ID, Durable: w.Commit != nil, After: w.After}
	b.Expect = s.view.withZones(w.Expect)
	steps := len(w.Ops)
	if w.Reply != nil || w.Refusable {
		steps++
	}
	b.Ops = slices.Grow(b.Ops, steps)
	var set map[*Object]bool // the base of a patch is the value before the bundle
	for i := range w.Ops {
		p := &w.Ops[i]
		step := wire.Op{DO: p.Object.ID}
		if p.Reparents() { // a later life would enter here at its old place, and the next handlers would build on that
			step.Had = uint32(p.Object.Version.Inc)
		}
		switch p.Kind {
		case OpInsert, OpRemove:
			b.Rows = append(b.Rows, s.rowWrite(p))
			continue
		case OpSet, OpEvent:
			step.Kind, step.Fields, step.Had = wire.OpSet, p.Fields, had(p, p.Fields)
			step.Listeners, step.Secrecy = p.Listeners(), p.Secrecy()
		case OpUnset:
			step.Kind, step.Fields = wire.OpUnset, nothing(p.Numbers)
			step.Had = had(p, step.Fields)
		case OpMove:
			step.Kind, step.Location, step.Final = wire.OpMove, p.To, p.StaysInSight()
		case OpDelete:
			step.Kind = wire.OpDelete
		case OpLeave:
			step.Kind = wire.OpLeave
		case OpZone:
			step.Kind, step.Had, step.Location, step.Class = wire.OpZone, uint32(p.Row), p.To, p.Class
			step.Mark = p.Channel.ID
		case OpCreate:
			step.Kind, step.Fields, step.Location = wire.OpCreate, p.Fields, p.To
			step.Class, step.AI, step.Owner = p.Object.Class.Number(), p.Object.AI, p.Object.Owner
		}
		if p.Object.Class.Patchable() && step.Fields != nil && !set[p.Object] {
			if p.Kind == OpSet {
				step.Fields = patched(p, step.Had)
			}
			if set == nil {
				set = make(map[*Object]bool)
			}
			set[p.Object] = p.Kind != OpEvent || len(p.Old) > 0
		}
		b.Ops = append(b.Ops, step)
	}
	if w.Ejects() {
		b.Ops = w.AddEjections(b.Ops)
	}
	if w.Reply != nil {
		b.Ops = append(b.Ops, wire.Op{
			Kind: wire.OpReply, DO: w.Owner.ID, Reply: *w.Reply, Caller: w.Call.Caller,
			Final: w.Call.Acted && (w.Reply.Code == wire.CodeOK || meansNotHere(w.Reply.Code)),
		})
	} else if w.Refusable {
		b.Ops = append(b.Ops, w.LaterReply())
	}
	w.DropRefusedListeners(b) // a tick's write may have been held
	s.post(w, do.ObjectChannel(b.DO), b)
	s.creations.sent(w)
}

// meansNotHere reports whether a State takes a reply with this code to mean that the AI does not run the object, unless
// the reply is final.
func meansNotHere(code wire.Code) bool {
	return code == wire.CodeNoObject || code == wire.CodeGone || code == wire.CodeNoAI
}

// post sends the message of a write, now or when the writes that it waits for allow it.
func (s *State) post(w *Write, to do.Channel, b wire.Body) {
	s.CreditWrite(w, b)
	if !w.Queued() {
		s.send(to, b)
		return
	}
	w.Send = func() {
		if bundle, ok := b.(*wire.Bundle); ok {
			w.DropRefusedListeners(bundle)
		}
		s.send(to, b)
	}
}

// had sums up what a set replaces, so that the State refuses it if somebody else was faster. Of an object that another
// AI runs, this side only knows the fields that it is told of, or the values from when it ran the object. A set of
// other fields is not compared, unless it is stored: the handler has then seen the initial value, and may have added to
// it. The refusal brings the present values for its next run.
func had(p *Op, set fields.Map) uint32 {
	o := p.Object
	if o.Runs || o.Creating != nil || o.RanBefore {
		return fieldset.Had(o.Class, set, func(slot int) []byte { return valueBefore(p, slot) })
	}

	relation := o.Relation()
	if relation == 0 && o.Generated { // it has just left the view, and the set builds on what was seen of it
		relation = fields.Views
	}

	unknown, stored := false, false
	for it := set.Iter(); it.Next(); {
		f := o.Class.Field(it.Number())
		if f == nil {
			return 0
		}
		unknown = unknown || !f.Keywords.Audience().Any(relation)
		stored = stored || f.Keywords&(fields.DB|fields.Latest) == fields.DB
	}
	if unknown && !stored {
		return 0
	}

	return fieldset.Had(o.Class, set, func(slot int) []byte {
		value := valueBefore(p, slot)
		if f := o.Class.Stored()[slot]; value == nil && f.Keywords.Has(fields.Required) {
			return f.Initial()
		}
		return value
	})
}

// valueBefore returns the value that a slot had before an op, nil if it was unset.
func valueBefore(p *Op, slot int) []byte {
	for _, x := range p.Old {
		if x.Field.Slot == slot {
			return x.Value
		}
	}
	return p.Object.Values[slot]
}

// patched returns the fields of a set with patches for its large maps and lists, if this side knows what they replace:
// had is not 0.
func patched(p *Op, had uint32) fields.Map {
	if had == 0 {
		return p.Fields
	}
	return fieldset.Diff(p.Object.Class, p.Fields, func(f *do.Field) []byte { return valueBefore(p, f.Slot) })
}

// nothing returns a map with nil for each field.
func nothing(numbers []fields.Number) fields.Map {
	pairs := make([]fields.Pair, len(numbers))
	for i, n := range numbers {
		pairs[i] = fields.Pair{Number: n, Value: fields.AppendNil(nil)}
	}
	return fields.MapOf(pairs...)
}

// hasPlainMessage reports whether the only op of a write needs no bundle. SetLocation cannot name the life of a
// persistent object.
func hasPlainMessage(w *Write, p *Op) bool {
	return p.Kind < OpInsert && (w.Commit == nil || w.Commit == p.Object && p.Kind <= OpUnset) &&
		(p.Kind != OpMove || !p.Reparents() || !p.Object.Class.Traits().Persistent)
}

// writeOne sends a write of a single op as the plain message for it.
func (s *State) writeOne(w *Write, p *Op) {
	to := p.Object.Channel()
	switch p.Kind {
	case OpSet, OpEvent:
		if p.Object.UberDOG {
			s.post(w, to, &wire.SendFields{Context: w.Context, DO: p.Object.ID, Fields: p.Fields})
			return
		}
		// Latest values need no serial here, since messages stay in order.
		sum := had(p, p.Fields)
		if phase, shares := s.sharesMessage(w, p); shares && !w.Queued() && s.Shards.Known(p.Object.ID) {
			s.sendInTick(s.Shards.Of(p.Object.ID),
				wire.Set{Context: w.Context, DO: p.Object.ID, Fields: patched(p, sum), Had: sum}, phase)
			return
		}
		s.post(w, to, &wire.SetFields{
			Context: w.Context, DO: p.Object.ID, Fields: patched(p, sum), Durable: w.Commit != nil, Had: sum,
		})
	case OpUnset:
		s.post(w, to, &wire.DeleteFields{
			Context: w.Context, DO: p.Object.ID, Fields: p.Numbers, Durable: w.Commit != nil,
			Had: had(p, nothing(p.Numbers)),
		})
	case OpMove:
		s.post(w, to, &wire.SetLocation{Context: w.Context, DO: p.Object.ID, Location: p.To})
	case OpDelete:
		s.post(w, to, &wire.DeleteRAM{Context: w.Context, DO: p.Object.ID, Erase: p.CreatesOrErases()})
	case OpCreate:
		s.post(w, to, &wire.Create{
			Context: w.Context, DO: p.Object.ID, Class: p.Object.Class.Number(), Location: p.To, AI: p.Object.AI,
			Owner: p.Object.Owner, Fields: p.Fields,
		})
		s.creations.sent(w)
	}
}

// SendCall sends a call of a field of o. Its answer goes to State.Answer.
func (l *clusterLink) SendCall(context uint32, o *Object, f *do.Field, arg []byte, deadline int64) error {
	if l.failure != nil {
		return l.failure
	}
	l.send(o.Channel(), &wire.Call{
		Context: context, Caller: l.channel, DO: o.ID, Field: f.Number, Args: arg, Deadline: deadline,
	})
	return nil
}

// SendTo sends an event to one channel, past the normal audience. All clients receive an event to AllClients, whether
// they know the object or not.
func (l *clusterLink) SendTo(o *Object, m fields.Map, to do.Channel) {
	if to == do.AllClients() && !o.UberDOG {
		l.send(to, &wire.Announce{DO: o.ID, Class: o.Class.Number(), Fields: m})
		return
	}
	l.send(to, &wire.SendFields{DO: o.ID, Fields: m})
}

// Delivery says how far a message to a channel gets if it is sent now. Without a link, only messages to the AI itself
// arrive.
func (s *State) Delivery(to do.Channel) loop.Delivery {
	local := to == s.channel || to.Kind == do.KindUberDOG && s.uberdogs[to.ID] != nil
	if s.failure != nil || s.reloads.away && !local {
		return loop.NotSent
	}
	return loop.Sent
}

// PassEvents gives events back to the object's State, for its present AI.
func (l *clusterLink) PassEvents(o *Object, m fields.Map, caller do.Channel) {
	l.send(o.Channel(), &wire.PassEvents{DO: o.ID, Caller: caller, Fields: m})
}

// tickSets joins the consecutive sets of a tick to one SetEach for each State.
type tickSets struct {
	open   []openSets // in the outbox, with no other message behind them
	values []byte     // memory for their values, which is never used again
	expect int        // sets in the last message
}

type openSets struct {
	shard do.Partition
	body  *wire.SetEach
	bytes int
}

const (
	// setEachMost is the size at which a SetEach is full, in bytes. The State can start on it while the next one is on
	// the bus.
	setEachMost = 256 << 10
	// setSize is about what a set takes on the bus besides its values.
	setSize = 32
	// valuesChunk is how much memory for values is allocated at once.
	valuesChunk = 8 << 10
)

// close keeps later sets from joining the open messages.
func (t *tickSets) close() {
	if len(t.open) > 0 {
		t.expect = len(t.open[0].body.Sets)
		clear(t.open)
		t.open = t.open[:0]
	}
}

// keep returns a copy of a set.
func (t *tickSets) keep(set fields.Map) fields.Map {
	if cap(t.values)-len(t.values) < len(set) {
		t.values = make([]byte, 0, max(valuesChunk, len(set)))
	}

	at := len(t.values)
	t.values = append(t.values, set...)
	return slices.Clip(t.values[at:])
}

// sendInTick sends a copy of a set to the State of a shard.
func (l *clusterLink) sendInTick(shard do.Partition, set wire.Set, phase wire.Phase) {
	t, i := &l.ticks, 0
	if len(t.open) > 0 && t.open[0].body.Phase != phase {
		t.close()
	}
	for i < len(t.open) && t.open[i].shard != shard {
		i++
	}
	if i == len(t.open) {
		t.open = append(t.open, openSets{
			shard: shard, body: &wire.SetEach{Sets: make([]wire.Set, 0, t.expect), Phase: phase},
		})
		l.out.SendTo(do.ObjectChannel(set.DO), l.channel, t.open[i].body)
	}
	if phase != stepPhase && set.Serial == 0 {
		l.steps.behind = set.DO
	}
	set.Fields = t.keep(set.Fields)
	open := &t.open[i]
	open.body.Sets = append(open.body.Sets, set)
	if open.bytes += setSize + len(set.Fields); open.bytes >= setEachMost {
		t.close()
	}
}

// stepPhase marks a SetEach with the steps of inputs.
var stepPhase = wire.Phase{Part: 1}

// receiveDoneEach settles sets of ticks and inputs.
func (s *State) receiveDoneEach(b *wire.DoneEach) {
	for i := range b.Sets {
		set := &b.Sets[i]
		if settled := s.lane.acknowledge(set); settled {
			continue
		}

		if w, ok := s.Requests.Open[set.Context].(*Write); ok && len(w.Ops) == 1 {
			s.applied(w, &wire.Done{
				Context: set.Context, Of: wire.TypeSetFields, DO: w.Lead().ID, Version: set.Version, Now: set.Now,
			})
		}
	}
}

// sharesMessage reports whether a write of the one set p joins others in a SetEach, and with which phase. Those of a
// tick do, and so do the steps of inputs that change nothing but the predicted field.
func (s *State) sharesMessage(w *Write, p *Op) (wire.Phase, bool) {
	if w.OfTick() {
		return s.Phase, true
	}
	_, f := p.Object.Class.Inputs()
	if f == nil || w.Commit != nil || p.Fields.Len() != 1 {
		return wire.Phase{}, false
	}
	_, step := p.Fields.Get(f.Number)
	return stepPhase, step
}
