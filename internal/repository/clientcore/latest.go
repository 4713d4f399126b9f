package clientcore

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// latestSender sends the latest values that a client sets. They travel as datagrams, and again on the stream if there is no
// acknowledgement after repeatAfter.
type latestSender struct {
	c              *Client
	unacknowledged []*Object   // with values in flight
	timer          *loop.Timer // for checkOverdue; nil: it does not run
	// departed are objects that left with values in flight, or with a serial to continue from. An acknowledgement counts for
	// the object whenever it arrives.
	departed      map[do.ID]*Object
	formerAliases map[uint32]*Object // objects that came back under another alias, by their old ones
}

const (
	// repeatAfter is how long a latest value waits for its acknowledgement before it is repeated on the stream, nanoseconds.
	repeatAfter = 200e6
	// maxDatagram is how many bytes of frames go into one datagram: about one MTU with what QUIC adds.
	maxDatagram = 1100
	// maxSent limits latestOut.Sent.
	maxSent = 64
)

// onlyLatest reports whether a write can travel as latest values: a single set of such fields.
func onlyLatest(w *write) bool {
	if len(w.ops) != 1 || w.ops[0].kind != opSet || w.ops[0].needsAnswer {
		return false
	}
	p := &w.ops[0]
	for it := p.fields.Iter(); it.Next(); {
		if f := p.object.Class.Field(it.Number()); f == nil || f.Kind != do.FieldState ||
			!f.Keywords.Has(fields.Latest) {
			return false
		}
	}
	return true
}

// send sends a write as latest values. The datagram repeats all unacknowledged ones of the object, so that a cumulative
// acknowledgement never covers a lost value.
func (l *latestSender) send(w *write) {
	p := &w.ops[0]
	o := p.object
	if len(o.latestOut.Sent) == 0 {
		l.unacknowledged = append(l.unacknowledged, o)
	}
	for it := p.fields.Iter(); it.Next(); {
		f := o.Class.Field(it.Number())
		o.latestOut.Serial++
		supersede(o, f)
		o.latestOut.Sent = append(o.latestOut.Sent, sentLatest{
			Field: f, Serial: o.latestOut.Serial, Value: slices.Clone(it.Value()), At: l.c.Now(),
		})
	}
	l.flush(o)
	l.c.settle(w, nil)
	l.arm(repeatAfter)
}

// supersede marks the values of a field that are in flight as superseded.
func supersede(o *Object, f *do.Field) {
	for i := range o.latestOut.Sent {
		x := &o.latestOut.Sent[i]
		if x.Field != f || x.Superseded {
			continue
		}
		x.Superseded = true
		if pd := o.Pending.Field(f.Number); pd != nil && pd.Count > 1 {
			pd.Count--
		}
	}
	if len(o.latestOut.Sent) < maxSent {
		return
	}
	if i := slices.IndexFunc(o.latestOut.Sent, func(x sentLatest) bool { return x.Superseded }); i >= 0 {
		o.latestOut.Sent = slices.Delete(o.latestOut.Sent, i, i+1)
	}
}

// flush puts what is unacknowledged and not on the stream into a datagram, and on the stream what does not fit. As long as a
// value of the object that is not superseded is on the stream, the others follow it there: a datagram would overtake it, and
// the datagram's acknowledgement would count for both.
func (l *latestSender) flush(o *Object) {
	var b []byte
	streams := o.setsOnStream > 0 || slices.ContainsFunc(o.latestOut.Sent, func(x sentLatest) bool {
		return x.OnStream && !x.Superseded
	})
	for i := range o.latestOut.Sent {
		x := &o.latestOut.Sent[i]
		if x.OnStream || x.Superseded {
			continue
		}
		n := len(b)
		if b = wire.AppendFrame(b, l.frame(o, x)); len(b) > maxDatagram || !l.c.Config.Datagrams || streams {
			b = b[:n]
			l.stream(o, x)
		}
	}
	if len(b) > 0 {
		l.c.link.sendDatagram(b)
	}
}

func (l *latestSender) frame(o *Object, x *sentLatest) *wire.ClientSetLatest {
	return &wire.ClientSetLatest{Ref: l.c.ref(o), Serial: x.Serial, Field: x.Field.Number, Value: x.Value}
}

// stream sends a value on the stream.
func (l *latestSender) stream(o *Object, x *sentLatest) {
	x.OnStream = true
	l.c.link.send(l.frame(o, x))
}

// useStream repeats open latest values on the stream before a set that goes there. Otherwise a datagram that arrived after
// the set would restore an older value. Until the set is settled, new latest values use the stream, too.
func (l *latestSender) useStream(o *Object) {
	for i := range o.latestOut.Sent {
		if x := &o.latestOut.Sent[i]; !x.OnStream && !x.Superseded {
			l.stream(o, x)
		}
	}
}

// arm has checkOverdue called, unless that is to happen already.
func (l *latestSender) arm(after time.Duration) {
	if l.timer == nil {
		l.timer = l.c.Timers.After(after, func() {
			l.timer = nil
			l.checkOverdue()
		})
	}
}

// checkOverdue repeats values on the stream, once, that have had no acknowledgement for too long. It stops waiting for those whose
// outcome stays unknown. This happens if an object had left when its State answered, and the agent had forgotten the client's
// alias for it. A late acknowledgement still counts.
func (l *latestSender) checkOverdue() {
	l.unacknowledged = slices.DeleteFunc(l.unacknowledged, func(o *Object) bool {
		return o.Gone || len(o.latestOut.Sent) == 0
	})
	for _, o := range l.unacknowledged {
		for i := 0; i < len(o.latestOut.Sent) && !o.Gone; i++ {
			x := &o.latestOut.Sent[i]
			switch {
			case x.Superseded:
			case x.At+int64(l.c.Config.Timeout) <= l.c.Now():
				x.Superseded = true
				l.c.Report(fmt.Errorf("repository: set %s of %s: %w", x.Field, o, &wire.Error{Code: wire.CodeUnknown, Text: "no answer"}))
				o.endWrite(x.Field)
			case !x.OnStream && x.At+repeatAfter <= l.c.Now():
				l.stream(o, x)
			}
		}
	}
	if len(l.unacknowledged) > 0 {
		l.arm(repeatAfter / 4)
	}
}

// done handles a cumulative acknowledgement. Only the value with that serial is known to be stored, as the now-th latest
// value of the object. Earlier ones were stored, too, and acknowledged, or they were lost or late.
func (l *latestSender) done(o *Object, serial, now uint16) {
	for len(o.latestOut.Sent) > 0 && int16(serial-o.latestOut.Sent[0].Serial) >= 0 {
		x := o.latestOut.Sent[0]
		o.latestOut.Sent = slices.Delete(o.latestOut.Sent, 0, 1)
		if o.Gone {
			continue
		}
		switch pd := o.Pending.Field(x.Field.Number); {
		case x.Serial != serial:
		case pd != nil:
			o.SetTruth(pd, x.Field, x.Value, now)
		case now != 0 && o.Serials.Accept(x.Field.Number, now):
			// The newest value was refused, or given up, before this acknowledgement.
			o.apply(x.Field, x.Value, repository.Live)
		}
		if !x.Superseded {
			o.endWrite(x.Field)
		}
	}
	if len(o.latestOut.Sent) == 0 {
		l.forgetAliases(o)
	}
}

// forgetAliases forgets the former aliases of an object, under which no answer is expected any more.
func (l *latestSender) forgetAliases(o *Object) {
	maps.DeleteFunc(l.formerAliases, func(_ uint32, x *Object) bool { return x == o })
}

// forgetAllAliases forgets under which aliases answers are expected for objects that have left: another agent gives others.
func (l *latestSender) forgetAllAliases() {
	clear(l.formerAliases)
	for _, o := range l.departed {
		o.alias = 0
	}
}

// sendAgain has the values repeated that a dead agent has not acknowledged.
func (l *latestSender) sendAgain() {
	for _, o := range l.unacknowledged {
		for i := range o.latestOut.Sent {
			o.latestOut.Sent[i].OnStream = false
		}
	}
}

// refused takes back a latest value that was refused.
func (l *latestSender) refused(o *Object, r *wire.ClientRefused) {
	i := slices.IndexFunc(o.latestOut.Sent, func(x sentLatest) bool { return x.Serial == r.Serial })
	if i < 0 {
		return
	}
	x := o.latestOut.Sent[i]
	// The value may have been sent twice. If the datagram was accepted and the repetition refused, the datagram's
	// acknowledgement will still come.
	o.latestOut.Sent[i].Superseded = true
	if o.Gone || x.Superseded {
		return
	}
	o.takePresentValues(r)
	o.endWrite(x.Field)
}

// lateInput reports whether a refusal is of an input that was under way when the client lost the object, as in any change of drivers.
func lateInput(o *Object, r *wire.ClientRefused) bool {
	input, _ := o.Class.Inputs()
	other := slices.ContainsFunc(o.latestOut.Sent, func(x sentLatest) bool {
		return x.Serial == r.Serial && !x.Field.Keywords.Has(fields.Input)
	})
	return input != nil && !other && (o.Gone || r.Code == wire.CodeDenied || r.Code == wire.CodeNoObject)
}

// maxDeparted limits how many objects and former aliases are remembered.
const maxDeparted = 256

// rememberDeparted keeps an object that leaves with latest values in flight, whose answers may come later.
func (l *latestSender) rememberDeparted(o *Object) {
	if o.latestOut.Serial == 0 {
		return
	}
	if len(l.departed) >= maxDeparted {
		// Any object will do, but it must be the same in each run.
		ids := slices.SortedFunc(maps.Keys(l.departed), do.ID.Compare)
		l.forgetAliases(l.departed[ids[0]])
		delete(l.departed, ids[0])
	}
	l.departed[o.ID] = o
}

// resume gives an object that came back its serial, and its latest values in flight.
func (l *latestSender) resume(o *Object) {
	g := l.departed[o.ID]
	if g == nil || g == o {
		return
	}
	delete(l.departed, o.ID)
	o.latestOut, g.latestOut = g.latestOut, latestOut{}
	if len(o.latestOut.Sent) == 0 {
		return
	}
	if g.alias != o.alias {
		if len(l.formerAliases) >= maxDeparted { // any alias will do, too
			delete(l.formerAliases, slices.Min(slices.Collect(maps.Keys(l.formerAliases))))
		}
		l.formerAliases[g.alias] = o // what was sent under the old alias is answered under it
	}
	for alias, x := range l.formerAliases {
		if x == g {
			l.formerAliases[alias] = o // and so is what was sent under earlier ones
		}
	}
	l.unacknowledged = append(l.unacknowledged, o)
	for i := range o.latestOut.Sent {
		x := &o.latestOut.Sent[i]
		f := o.Class.Field(x.Field.Number)
		if f == nil || f.Slot < 0 {
			continue
		}
		x.Field = f
		if x.Superseded = x.Superseded || x.At+int64(l.c.Config.Timeout) <= l.c.Now(); x.Superseded {
			continue // it was given up while the object was away
		}
		o.Pending.Begin(f.Number, o.Values[f.Slot])
		o.store(f, x.Value)
	}
	l.arm(repeatAfter)
}

// objectOfAlias returns the object that an acknowledgement is about. It may be in view, maybe under a new alias, or gone
// with values in flight.
func (l *latestSender) objectOfAlias(alias uint32) *Object {
	if o := l.c.byAlias[alias]; o != nil {
		return o
	}
	if o := l.formerAliases[alias]; o != nil && (!o.Gone || l.departed[o.ID] == o) {
		return o
	}
	for _, id := range slices.SortedFunc(maps.Keys(l.departed), do.ID.Compare) {
		if g := l.departed[id]; g.alias == alias {
			return g
		}
	}
	return nil
}

// latestOut are an object's latest values that a client has set and that are not acknowledged, oldest first. The client
// waits for the newest of each field. Superseded ones are kept: if the newest is refused, they are what was set.
type latestOut struct {
	Serial uint16 // the last serial given: this side's counter for the object
	Sent   []sentLatest
}

// sentLatest is a latest value that was sent.
type sentLatest struct {
	Field      *do.Field
	Serial     uint16
	Value      []byte
	At         int64 // when it was sent
	OnStream   bool  // sent reliably, and never repeated
	Superseded bool  // a newer value of the field follows: it is not repeated, and nothing waits for it
}
