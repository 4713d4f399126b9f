package clientagent

import (
	"bytes"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A login gives a session its objects first, and establishes it a few round trips later. A client that uses its avatar
// in between has done nothing wrong, but no handler may run for it yet. So these early frames wait here. They are
// checked and handled when the session is established, and refused if the login fails or takes too long.
//
// Frames that need no login overtake them: the login may be waiting for an answer of the client, and the client for a
// pong. That is why early frames count as received at once, unlike those of a waitingInput.

// earlyWait is how long a frame waits for the login. With the client's rates, it also bounds how much can wait.
const earlyWait = int64(5 * time.Second)

const notLoggedIn = "the session is not logged in yet"

// earlyInput is what a session has sent ahead of its login.
type earlyInput struct {
	expected     bool  // the anonymous session was given an object, so a login is under way
	excusedUntil int64 // after a login that came to nothing, early frames are refused but not punished until then
	frames       []earlyFrame
}

// earlyFrame is a frame that waits for the login.
type earlyFrame struct {
	frame wire.Frame
	id    do.ID  // of its object; zero if it has none
	alias uint32 // that the object had at this agent; 0 for an UberDOG
	came  int64
}

// expectLogin lets the early frames of an anonymous session wait from now on.
func (t *session) expectLogin() {
	if t.state == wire.StateAnonymous {
		t.early.expected = true
	}
}

// mayBeEarly reports whether the client is excused for frames that need the login which it does not have. That
// includes every session that has just come from another agent, because an image does not carry its excuses.
func (t *session) mayBeEarly() bool {
	excused := max(t.early.excusedUntil, t.excusedUntil) > t.env.now
	return t.state == wire.StateAnonymous && (t.early.expected || excused)
}

// requestRef reports whether f is a request that may need a login. If f is about an object, ref points into f.
func requestRef(f wire.Frame) (ref *wire.Ref, ok bool) {
	switch f := f.(type) {
	case *wire.ClientSet:
		return &f.Ref, true
	case *wire.ClientSetLatest:
		return &f.Ref, true
	case *wire.ClientCall:
		return &f.Ref, true
	case *wire.ClientMove:
		return &f.Ref, true
	case *wire.ClientFollow:
		return &f.Ref, true
	case *wire.ClientAddInterest, *wire.ClientRemoveInterest:
		return nil, true
	}
	return nil, false
}

// takeEarly holds or refuses the frame in b if it only lacks the login. Otherwise it returns false.
func (s *State) takeEarly(t *session, b []byte, datagram bool) bool {
	frame, _, err := wire.NextFrame(bytes.Clone(b))
	if err != nil {
		return false
	}
	ref, ok := requestRef(frame)
	if !ok {
		return false
	}

	e := earlyFrame{frame: frame, came: s.now}
	if ref != nil {
		to, v := s.permissions.resolve(t, *ref)
		if !v.ok() || to.anonymous {
			return false
		}
		e.id, e.alias = to.id, to.alias
		if !to.uberdog {
			*ref = wire.AliasRef(to.alias) // the client may still use the aliases of another agent
		}
	}

	switch {
	case datagram:
		s.stats.DatagramsDropped++ // the client repeats its last value on the stream
	case t.early.expected:
		t.early.add(e)
	default:
		s.refuseEarly(t, e)
	}
	return true
}

// add appends a frame. A latest value replaces the one before it, so that they do not exceed their field's rate when
// all are handled at once. A value stays if another kind of frame has followed, which may depend on it.
func (in *earlyInput) add(e earlyFrame) {
	if next, ok := e.frame.(*wire.ClientSetLatest); ok {
		for i, before := range slices.Backward(in.frames) {
			last, ok := before.frame.(*wire.ClientSetLatest)
			if !ok || len(in.frames)-i > earlySearch {
				break
			}
			if before.id == e.id && last.Field == next.Field {
				in.frames = slices.Delete(in.frames, i, i+1)
				break
			}
		}
	}

	in.frames = append(in.frames, e)
}

// earlySearch is how far add looks back. The fields are not checked yet, so a client could name thousands.
const earlySearch = 64

// expired reports whether the frame has waited too long.
func (e earlyFrame) expired(now int64) bool {
	wait := earlyWait
	if call, ok := e.frame.(*wire.ClientCall); ok && call.Timeout > 0 {
		wait = min(wait, int64(call.Timeout)*1e6)
	}
	return now-e.came >= wait
}

// known returns the frame's object, or nil if that has left. Another object may have its alias by now.
func (e earlyFrame) known(t *session) *knownObject {
	if k := t.known.get(e.alias); k != nil && k.o.id == e.id {
		return k
	}
	return nil
}

// releaseEarly handles the early frames of an established session, until one has to wait for the rules of a parent.
func (s *State) releaseEarly(t *session) {
	renamed := t.renamed
	t.renamed = nil // takeEarly has translated the aliases
	defer func() { t.renamed = renamed }()

	for ; len(t.early.frames) > 0 && !t.closing.set; t.early.frames = t.early.frames[1:] {
		e := t.early.frames[0]
		if e.expired(s.now) || (e.alias != 0 && e.known(t) == nil) {
			s.refuseEarly(t, e)
			continue
		}
		if s.waiting.mustWait(t, e.frame) {
			return
		}
		s.handleEarly(t, e)
	}
	t.early.frames = nil
}

func (s *State) handleEarly(t *session, e earlyFrame) {
	switch f := e.frame.(type) {
	case *wire.ClientSet:
		s.requests.clientSet(t, f)
	case *wire.ClientSetLatest:
		s.requests.clientSetLatest(t, f, false)
	case *wire.ClientCall:
		if f.Timeout > 0 {
			f.Timeout -= uint32((s.now - e.came) / 1e6)
		}
		s.requests.clientCall(t, f)
	default:
		s.clientOther(t, f)
	}
}

// refuseEarly answers a frame without forwarding it.
func (s *State) refuseEarly(t *session, e earlyFrame) {
	v := excuse(wire.CodeDenied, notLoggedIn)
	to := target{id: e.id}
	if k := e.known(t); k != nil {
		to = target{id: e.id, alias: e.alias, class: k.o.class, k: k}
	}

	switch f := e.frame.(type) {
	case *wire.ClientSet:
		s.requests.refuseFrame(t, &to, f.Context, v, f.Fields)
	case *wire.ClientMove:
		s.requests.refuseFrame(t, &to, f.Context, v, f.Fields)
	case *wire.ClientSetLatest:
		s.requests.refuseSerial(t, &to, f.Serial, v)
	case *wire.ClientCall:
		if !t.answerRepeated(f.Call) {
			s.requests.reply(t, &wire.ClientReply{Call: f.Call, Code: v.code, Text: v.text})
		}
	case *wire.ClientFollow:
		(&operation{t: t, context: f.Context}).answer(f.Handle, v.code, v.text)
	case *wire.ClientAddInterest:
		(&operation{t: t, context: f.Context}).answer(f.Handle, v.code, v.text)
	case *wire.ClientRemoveInterest:
		s.interests.clientRemoveInterest(t, f) // clients expect no refusal, and it grants nothing
	}
}

func (s *State) refuseAllEarly(t *session) {
	for _, e := range t.early.frames {
		s.refuseEarly(t, e)
	}
	t.early.frames = nil
}

// loginFailed refuses the early frames of a session whose call has failed. Its next login may be to another account.
func (s *State) loginFailed(t *session) {
	if t != nil && t.early.expected {
		s.refuseAllEarly(t)
	}
}

// sweepEarly refuses the frames that have waited too long, and notices a login that has come to nothing.
func (s *State) sweepEarly(t *session) {
	if !t.early.expected {
		return
	}
	if len(t.owned) == 0 && len(t.asked) == 0 {
		s.refuseAllEarly(t)
		t.early = earlyInput{excusedUntil: s.now + int64(s.cfg.History)}
		return
	}

	waiting := t.early.frames[:0]
	for _, e := range t.early.frames {
		if e.expired(s.now) {
			s.refuseEarly(t, e)
		} else {
			waiting = append(waiting, e)
		}
	}
	t.early.frames = waiting
}
