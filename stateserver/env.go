package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// env is shared by the parts of a State: its identity, its clock, and how it answers.
type env struct {
	// Set by New, then read-only.
	cfg  Config
	self do.Channel // the State's own channel: the sender of what is no object's, and where the database answers

	now      int64 // the time of the last Tick
	contexts uint32
	counters Counters
	refusals refusals
	resting  map[do.Channel]*resting // AIs between two processes
	awake    map[do.Channel]uint64   // turns of the newest processes of roles that have asked for their objects
	fresh    map[do.ID]struct{}      // objects that came back to life in this Step: their AI has their entries
	changed  *changes                // the cursor of Images.Follow, for the world file; nil: there is none
	unlogged *changes                // the cursor of the log; nil: there is no standby
	loose    loose                   // objects whose latest fields may be ahead of the standbys
	deposed  bool                    // the partitions have a newer owner: see depose
	observer Observer                // nil: none
	channels []do.Channel            // slab of recipients for messages to several audiences
	relieve  func()                  // sends what is in the outbox, in the middle of a Step that sends very much; nil: that waits for its end
}

// newContext is for a question of this State. It is never 0, which means that there is no question.
func (e *env) newContext() uint32 {
	if e.contexts++; e.contexts == 0 {
		e.contexts = 1
	}
	return e.contexts
}

// request is what the answer to a message needs to know of it.
type request = wire.Asker

func requestOf(m *wire.Message) request { return wire.AskerOf(m) }

// Refusal says why a message was refused.
type Refusal = wire.Refusal

// role is how errors call this one.
const role = "stateserver"

// fail answers that the request is refused and returns the error for the log.
func (e *env) fail(r request, code wire.Code, text string, out *wire.Outbox) error {
	return e.failWith(r, &wire.Failed{Code: code, Text: text}, out)
}

// failWith is fail with an answer that says more. It may name another object than the one that was spoken to.
func (e *env) failWith(r request, f *wire.Failed, out *wire.Outbox) error {
	e.counters.Refused++
	if r.From.Kind == do.KindAI && r.Context != 0 && !r.DO.IsZero() && isWrite(r.Of) {
		e.note(e.refusals.add(refusedWrite{r.From, wire.Earlier{DO: r.DO, Context: r.Context}}))
	}
	return r.Refuse(f, role, e.speaker(r.DO), out)
}

// done answers that the request was done, if the asker wants to know. The object may be nil.
func (e *env) done(r request, o *object, out *wire.Outbox) { e.doneWith(r, o, nil, out) }

// doneWith is done for a bundle, with the other objects that it has changed.
func (e *env) doneWith(r request, o *object, others []wire.Applied, out *wire.Outbox) {
	d := r.Done(e.speaker(r.DO), out)
	d.Others = others
	if o != nil {
		d.Version, d.Now = o.version(), o.serial
	}
}

// speaker is the sender of an answer about id.
func (e *env) speaker(id do.ID) do.Channel {
	if id.IsZero() {
		return e.self
	}
	return do.ObjectChannel(id)
}

// audience gives a recipient list for a message to several: the channels that are not zero, each once.
func (e *env) audience(list ...do.Channel) []do.Channel {
	if cap(e.channels)-len(e.channels) < len(list) {
		e.channels = make([]do.Channel, 0, max(64, len(list)))
	}
	from := len(e.channels)
next:
	for _, c := range list {
		if c.IsZero() {
			continue
		}
		for _, had := range e.channels[from:] {
			if had == c {
				continue next
			}
		}
		e.channels = append(e.channels, c)
	}
	to := len(e.channels)
	return e.channels[from:to:to]
}
