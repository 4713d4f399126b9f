package clientagent

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A handler that ejects a player and changes objects sends its order twice: see wire.Ejection. The State's order comes
// ahead of these changes. From then on the session is paused and its client is not heard. The AI's order follows the
// handler's events for this session alone. The session ends when it has that order, and the replies to its calls. The
// AI's order may also overtake the State's, or be the only one.

// ejectionWait is for how long a session waits for those. The AI may have died, or the database may be away.
const ejectionWait = int64(time.Second)

// ejection is the wait of a session between the first order and its end.
type ejection struct {
	until    int64 // 0: the session does not wait
	repeated bool  // the AI's order has come
}

func (e *ejection) waits() bool { return e.until != 0 }

// ejections has the sessions that wait.
type ejections struct {
	*env
	sessions *sessions

	waiting []*session
}

// order handles an Eject or a Drop from the cluster. A State sends it as one of its objects.
func (es *ejections) order(m *wire.Message, why closing) error {
	if m.From.Kind == do.KindObject {
		for _, t := range es.sessions.addressees(m) {
			es.begin(t, why)
		}
		return nil
	}

	mayAnswer := m.From.Kind == do.KindAI && why.reason != wire.ReasonLoggedInElsewhere // that login waits for the end
	return es.sessions.each(m, func(t *session) {
		if mayAnswer && t.hasOpenCall() {
			es.begin(t, why)
		}
		if !t.ejection.waits() {
			t.endWith(why)
			return
		}
		t.ejection.repeated = true
		t.endIfAnswered()
	})
}

// begin cuts a session off from its view and from its client's requests.
func (es *ejections) begin(t *session, why closing) {
	if t.closing.set || t.recorder != nil {
		return
	}

	t.closing = t.inOwnTerms(why)
	t.ejection.until = es.now + ejectionWait
	t.conn.paused = true
	es.waiting = append(es.waiting, t)
}

// answerPings ignores all other frames of a session that waits. Without pongs, its client would dial again.
func (s *State) answerPings(t *session, frames []byte) {
	for len(frames) > 0 {
		var f inFrame
		if v := s.guard(func() verdict { return s.decode(frames, &f) }); !v.ok() {
			return
		}
		if ping, is := f.frame.(*wire.ClientPing); is {
			t.pong(ping)
		}
		frames = frames[f.n:]
	}
}

// endIfAnswered ends a session that waits for nothing any more.
func (t *session) endIfAnswered() {
	if t.ejection.repeated && !t.hasOpenCall() {
		t.endWait()
	}
}

func (t *session) hasOpenCall() bool {
	return slices.ContainsFunc(t.asked, func(q request) bool { return q.kind == requestCall && q.isOpen() })
}

// endWait ends a waiting session at the end of this Step.
func (t *session) endWait() {
	if t.ejection.waits() {
		t.ejection.until = 0
		t.env.closing = append(t.env.closing, t)
	}
}

// expire ends the waits that have lasted too long.
func (es *ejections) expire() {
	es.waiting = slices.DeleteFunc(es.waiting, func(t *session) bool {
		if t.ejection.until <= es.now {
			t.endWait()
		}
		return !t.ejection.waits()
	})
}

// missesDirected reports whether the session gets no events that are sent to it alone.
func (t *session) missesDirected() bool {
	if t.ejection.waits() {
		return t.ejection.repeated
	}
	return t.conn.paused
}
