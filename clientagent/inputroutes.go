package clientagent

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/wire"
)

// inputRoute leads an owner's inputs straight to the AI, while that has a loan of the object.
type inputRoute struct {
	ai   do.Channel
	loan uint32

	// The client's last value of the input field, if that has taken this route. The AI may not have got it.
	last   fields.Map
	serial uint16
}

// inputBatches gathers the inputs for each AI in one message, for as long as that is in the outbox.
type inputBatches struct {
	open  map[do.Channel]inputBatch
	usual int // the number of inputs in the last one
}

type inputBatch struct {
	body  *wire.Inputs
	at    int // its index in the outbox
	bytes int
}

const (
	// maxInputBytes is the size of the values with which a batch is full.
	maxInputBytes = 64 << 10
	// maxInputBatches is how many batches are remembered, most of which have been sent.
	maxInputBatches = 256
)

// routeInputs begins or ends the route of an object. At its end, the State gets the inputs that it lacks.
func (rq *requests) routeInputs(m *wire.Message, b *wire.RouteInputs) {
	t, o := rq.sessions.addressed(m.To), rq.objects.byID[b.DO]
	if t == nil || !o.ownedBy(t) || o.class == nil {
		return
	}

	r := o.route
	if !b.AI.IsZero() {
		if r == nil || r.loan != b.Loan {
			o.route = &inputRoute{ai: b.AI, loan: b.Loan}
		}
		return
	}

	o.route = nil
	if r == nil || len(r.last) == 0 {
		return
	}
	if _, value := fieldset.Lone(o.class, r.last); bypass.LastInput(value) != b.Last {
		rq.repeatInput(t, o, r)
	}
}

// repeatInput gives the State the last input that has taken a route, which may be nil.
func (rq *requests) repeatInput(t *session, o *object, r *inputRoute) {
	if r != nil && len(r.last) > 0 {
		set := &wire.SetFields{DO: o.id, Fields: r.last, Serial: r.serial, Latest: true}
		rq.out.SendTo(do.ObjectChannel(o.id), t.channel, set)
	}
}

// sendToAI sends a value of the input field along the object's route, and reports whether it has. It does not while
// the State has to answer the value, or while the input could overtake a request of the client.
func (rq *requests) sendToAI(k *knownObject, in *inField, set fields.Map) bool {
	r := k.o.route
	if r == nil || !k.owned {
		return false
	}
	if !in.acked || len(k.t.asked) > 0 {
		r.last = r.last[:0]
		return false
	}

	r.last = append(r.last[:0], set...)
	r.serial = in.serial
	rq.inputs.add(rq.env, r.ai, wire.Input{DO: k.o.id, Session: k.t.channel.ID, Loan: r.loan, Fields: set})
	return true
}

func (bs *inputBatches) add(e *env, ai do.Channel, in wire.Input) {
	b := bs.open[ai]
	unsent := b.body != nil && b.at < len(e.out.Messages) && e.out.Messages[b.at].Body == b.body
	if !unsent || b.bytes >= maxInputBytes {
		if bs.open == nil || len(bs.open) >= maxInputBatches {
			bs.open = make(map[do.Channel]inputBatch)
		}
		b = inputBatch{body: &wire.Inputs{Inputs: make([]wire.Input, 0, bs.usual)}, at: len(e.out.Messages)}
		e.out.SendTo(ai, e.self, b.body)
	}

	b.body.Inputs = append(b.body.Inputs, in)
	b.bytes += len(in.Fields)
	bs.open[ai] = b
	bs.usual = len(b.body.Inputs)
}
