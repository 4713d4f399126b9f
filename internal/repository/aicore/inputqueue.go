package aicore

import (
	"cmp"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Inputs are used no faster than their rate, and a client makes them just as fast. So a queue that an outage or a
// change of AI has left would last, and each later shot would be late by it. Only the client can end it, by leaving
// out steps, and only the AI can tell a queue from a slow link.

const (
	// A queue is told again after queueRepeat, which gives the client time to act, or when it has grown by queueGrowth.
	queueRepeat = int64(1500 * time.Millisecond)
	queueGrowth = int64(50 * time.Millisecond)
	// longestQueue is how long the inputs take that a client may have unconfirmed.
	longestQueue = int64(time.Second)
)

// toldQueue is what the sender of an object's inputs was last told.
type toldQueue struct{ wait, at int64 }

// tellQueue is called when an input has counted against the rate. It tells the sender if the rate keeps later ones
// waiting.
func (pi *playerInputs) tellQueue(o *Object, number uint32) {
	x := o.inputs
	later, period := o.inputsAfter(number), o.inputPeriod()
	wait := min(x.next+(later-1)*period-pi.Now(), longestQueue)
	if later == 0 || wait < period/2 {
		return
	}
	if pi.Now()-x.told.at < queueRepeat && wait < x.told.wait+queueGrowth {
		return
	}

	session := cmp.Or(x.sender, o.Owner)
	if session.Kind == do.KindSession {
		x.told = toldQueue{wait: wait, at: pi.Now()}
		pi.link.TellInputsWait(session, &wire.InputsWait{DO: o.ID, Wait: uint16(wait / 1e6)})
	}
}

// TellInputsWait tells a session that its inputs are queued.
func (l *clusterLink) TellInputsWait(session do.Channel, b *wire.InputsWait) {
	l.send(session, b)
}
