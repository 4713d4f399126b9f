package clientagent

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// sessionFrames handles whole frames of a client's stream, or one datagram. Nothing is read after a frame that ends the
// session.
func (s *State) sessionFrames(b *wire.SessionFrames) error {
	t := s.sessions.byConnection(b.Session)
	if t == nil {
		return nil // the session ended before this was handled
	}
	s.stats.BytesIn += uint64(len(b.Bytes))
	if b.Datagram {
		s.stats.DatagramsIn++
		if t.state == wire.StateNew || len(t.renamed) > 0 {
			s.stats.DatagramsDropped++ // it arrived before the Hello, or nobody knows which aliases it has
			return nil
		}
	}
	t.conn.hear(len(b.Bytes))
	if t.ejection.waits() {
		s.answerPings(t, b.Bytes)
		return nil
	}

	t.adopted = adoptedNot
	if t.waiting.waits() && !b.Datagram {
		t.frameRate(b.Bytes)
		t.waiting.bytes = append(t.waiting.bytes, b.Bytes...)
		return nil
	}
	for rest := b.Bytes; len(rest) > 0 && t.conn.admit(); {
		n := s.clientFrame(t, rest, b.Datagram)
		if len(t.waiting.rules) > 0 && !b.Datagram {
			t.frameRate(rest[n:])
			t.waiting.bytes = bytes.Clone(rest) // this frame has to wait, and all frames behind it
			break
		}
		if !b.Datagram {
			t.conn.count(rest)
		}
		rest = rest[n:]
		s.stats.FramesIn++
		if t.waiting.asked != 0 {
			t.frameRate(rest)
			t.waiting.bytes = bytes.Clone(rest)
			break
		}
	}
	if t.closing.set && !t.closing.silent {
		return fmt.Errorf("clientagent: session %s: %s: %w", t.id, t.closing.text, errRefused)
	}
	return nil
}

// frameRate counts frames that have to wait against the client's rate. They are not counted again when they are
// handled.
func (t *session) frameRate(b []byte) {
	for len(b) > 0 && t.conn.admit() {
		n, err := fields.Skip(b)
		if err != nil {
			return // errors are found when the frame is handled
		}
		b = b[n:]
	}
}

// inFrame is a decoded frame. Frequent ones are decoded by value.
type inFrame struct {
	n         int
	kind      wire.FrameType
	frame     wire.Frame
	set       wire.ClientSet
	setLatest wire.ClientSetLatest
}

// clientFrame handles the first frame in b and returns its length.
func (s *State) clientFrame(t *session, b []byte, datagram bool) int {
	var f inFrame
	if v := s.guard(func() verdict { return s.decode(b, &f) }); !v.ok() {
		if v.reason == wire.ReasonBadType && t.state == wire.StateNew {
			v.reason = wire.ReasonNoHello
		}
		t.eject(v.reason, v.text)
		return len(b)
	}
	if v := t.accepts(&f, datagram, s.now); !v.ok() {
		t.eject(v.reason, v.text)
		return f.n
	}
	if t.mayBeEarly() {
		if taken := s.takeEarly(t, b[:f.n], datagram); taken {
			return f.n
		}
	}
	switch f.kind {
	case wire.FrameClientSet:
		s.requests.clientSet(t, &f.set)
	case wire.FrameClientSetLatest:
		s.requests.clientSetLatest(t, &f.setLatest, datagram)
	default:
		if !s.waiting.mustWait(t, f.frame) {
			s.clientOther(t, f.frame)
		}
	}
	return f.n
}

// clientOther handles the less frequent frames.
func (s *State) clientOther(t *session, f wire.Frame) {
	switch f := f.(type) {
	case *wire.ClientHello:
		s.hello(t, f)
	case *wire.ClientReturn:
		s.comeBack(t, f)
	case *wire.ClientVisit:
		s.visit(t, f)
	case *wire.ClientDisconnect:
		t.drop()
	case *wire.ClientHeartbeat:
		if s.objects.acknowledged(t, f.Frames); f.Frames > 0 {
			t.conn.beat()
			t.conn.gaugeLink(f.Frames)
		} else if t.state != wire.StateNew {
			t.conn.answerPart()
		}
		s.interests.resume(t)
	case *wire.ClientAliasesTaken:
		t.renamed = t.renamed[min(1, len(t.renamed)):]
	case *wire.ClientMove:
		s.requests.clientMove(t, f)
	case *wire.ClientCall:
		s.requests.clientCall(t, f)
	case *wire.ClientAnswer:
		s.clientAnswer(t, f)
	case *wire.ClientAddInterest:
		s.interests.clientAddInterest(t, f)
	case *wire.ClientRemoveInterest:
		s.interests.clientRemoveInterest(t, f)
	case *wire.ClientFollow:
		s.interests.clientFollow(t, f)
	case *wire.ClientPing:
		t.pong(f)
	}
}

// guard runs a function that decodes or checks a client's frame. A panic there is a bug in the agent, but no shared
// state has changed yet. So it ends only that session (reason 348) and is counted. Tests fail if the count is not zero.
func (e *env) guard(check func() verdict) (v verdict) {
	defer func() {
		if r := recover(); r != nil {
			e.stats.Panics++
			e.stats.LastPanic = fmt.Sprint(r)
			v = fault(wire.ReasonInternal, "internal error")
		}
	}()
	return check()
}

// decode decodes the first frame in b.
func (s *State) decode(b []byte, f *inFrame) verdict {
	if s.beforeDecode != nil {
		s.beforeDecode(b)
	}
	kind, err := wire.PeekFrame(b)
	if err == nil {
		f.kind = kind
		if !kind.FromClient() {
			return fault(wire.ReasonBadType, "frame %d is not a client frame", uint16(kind))
		}
		switch kind {
		case wire.FrameClientSet:
			f.set, f.n, err = wire.ParseClientSet(b)
		case wire.FrameClientSetLatest:
			f.setLatest, f.n, err = wire.ParseClientSetLatest(b)
		default:
			f.frame, f.n, err = wire.NextFrame(b)
		}
	}
	switch {
	case err == nil && f.n > s.cfg.MaxFrame, err != nil && len(b) > s.cfg.MaxFrame && errors.Is(err, fields.ErrShort):
		return fault(wire.ReasonOversized, "a frame of more than %d bytes", s.cfg.MaxFrame)
	case errors.Is(err, fields.ErrTrailing):
		return fault(wire.ReasonOversized, "%v", err)
	case err != nil:
		return fault(wire.ReasonTruncated, "%v", err)
	}
	return verdict{}
}

// accepts checks that a frame fits the state of the session: Hello comes first (107) and only once, and most frames
// need a login (108). Datagrams carry only latest values and pings.
func (t *session) accepts(f *inFrame, datagram bool, now int64) verdict {
	if datagram && f.kind != wire.FrameClientSetLatest && f.kind != wire.FrameClientPing {
		return fault(wire.ReasonBadType, "%s in a datagram", f.kind)
	}
	switch t.state {
	case wire.StateNew:
		if f.kind == wire.FrameClientHeartbeat && (t.seeks.ask != nil || t.offered) { // see partFrames
			return verdict{}
		}
		if f.kind != wire.FrameClientHello && f.kind != wire.FrameClientReturn && f.kind != wire.FrameClientVisit {
			return fault(wire.ReasonNoHello, "%s before Hello", f.kind)
		}
		return verdict{}
	case wire.StateAnonymous:
		if t.mayBeEarly() {
			break
		}
		if t.lowered > now {
			break // The session was lowered a moment ago. What the client sent before it knew is refused, but not punished (rule 105).
		}
		switch f.kind {
		case wire.FrameClientMove, wire.FrameClientAddInterest, wire.FrameClientRemoveInterest, wire.FrameClientFollow:
			return fault(wire.ReasonBadType, "%s before login", f.kind)
		}
	}
	if f.kind == wire.FrameClientHello || f.kind == wire.FrameClientReturn || f.kind == wire.FrameClientVisit {
		return fault(wire.ReasonBadType, "a second Hello")
	}
	return verdict{}
}

// hello checks the client's version, then its schema (rule 85).
func (s *State) hello(t *session, f *wire.ClientHello) {
	switch {
	case s.restrictions.maintenance.shutsOut(t.account, wire.StateAnonymous):
		t.reads = f.Reads & wire.ReadsMaintenance
		t.turnAway()
		return
	case s.draining.Until != 0:
		if f.Reads&wire.ReadsTo != 0 && s.draining.To != "" {
			t.conn.send(&wire.ClientDraining{Until: s.draining.Until, To: s.draining.To})
		}
		t.eject(wire.ReasonShutdown, refusal(&s.draining))
		return
	case s.cfg.Version != "" && f.Version != s.cfg.Version:
		t.eject(wire.ReasonVersion, fmt.Sprintf("version %q, this is %q", f.Version, s.cfg.Version))
		return
	case s.schema.current == nil:
		t.eject(wire.ReasonNotReady, "not ready, retry")
		return
	case s.full():
		t.eject(wire.ReasonFull, fmt.Sprintf("this agent is full: the limit is %d sessions", s.cfg.MaxSessions))
		return
	}
	if !s.schema.agreeOnSchema(t, f) {
		return
	}
	t.state, t.schema, t.enters, t.reads = wire.StateAnonymous, string(f.Schema), f.Enters, f.Reads
	t.welcomed, t.conn.heard = true, s.now
	s.sessions.welcomed++
	s.waiting.askGame(t, f)
	t.conn.send(&wire.ClientWelcome{
		Session: t.id, Schema: s.schema.fingerprintFor(f), Partitions: s.schema.record.Partitions,
		Heartbeat: uint32(max(s.cfg.Heartbeat, 0).Milliseconds()), Now: s.now,
	})
	t.conn.offerReturn(f.Reads)
	t.changeWill()
}

// waitingInput has frames of a client that have to wait, because the first one depends on the rules of a parent that
// are not known yet. The frames behind it wait with it, since they must be handled in order. So do the frames of a client that the game has
// not let in yet.
type waitingInput struct {
	rules []*zoneRules
	asked uint32 // context of the question to the game; 0: there is none
	until int64  // when the client is refused without an answer
	bytes []byte // whole frames
}

func (w *waitingInput) waits() bool { return len(w.rules) > 0 || w.asked != 0 }

// waitingInputs has the sessions whose input waits: for the rules of a zone, or for the game to let them in.
type waitingInputs struct {
	state    *State // handles the frames in the end
	sessions []*session
}

// drop drops the waiting frames of a session that ends.
func (w *waitingInputs) drop(t *session) {
	if len(t.waiting.rules) == 0 {
		return
	}
	for _, r := range t.waiting.rules {
		w.state.zones.release(r)
	}
	t.waiting = waitingInput{}
	w.sessions = slices.DeleteFunc(w.sessions, func(o *session) bool { return o == t })
}

// resume handles the frames of sessions for which all rules are known or cannot be had.
func (w *waitingInputs) resume() {
	held := w.sessions
	w.sessions = nil
	for _, t := range held {
		if slices.ContainsFunc(t.waiting.rules, (*zoneRules).pending) {
			w.sessions = append(w.sessions, t)
		} else {
			w.resumeOne(t)
		}
	}
}

func (w *waitingInputs) resumeOne(t *session) {
	held := t.waiting
	t.waiting = waitingInput{}
	w.state.releaseEarly(t) // they came first
	if len(t.waiting.rules) > 0 {
		t.waiting.bytes, held.bytes = held.bytes, nil
	}
	for b := held.bytes; len(b) > 0 && !t.closing.set; {
		n := w.state.clientFrame(t, b, false)
		if len(t.waiting.rules) > 0 {
			t.waiting.bytes = b
			break
		}
		t.conn.count(b)
		w.state.stats.FramesIn++
		b = b[n:]
	}
	for _, r := range held.rules {
		w.state.zones.release(r)
	}
}

// waitFor makes a session wait for the rules of some parents. It returns false if they are known.
func (w *waitingInputs) waitFor(t *session, parents ...do.ID) bool {
	unknown := slices.ContainsFunc(parents, func(id do.ID) bool {
		r := w.state.zones.byParent[id]
		return !id.IsZero() && r.pending()
	})
	if !w.state.schema.zoned || !unknown {
		return false
	}
	w.sessions = append(w.sessions, t)
	// Use all of them, so that the known ones are not forgotten meanwhile.
	for _, id := range parents {
		if !id.IsZero() {
			t.waiting.rules = append(t.waiting.rules, w.state.zones.use(id))
		}
	}
	return true
}

// mustWait reports whether a frame has to wait before it can be checked.
func (w *waitingInputs) mustWait(t *session, f wire.Frame) bool {
	switch f := f.(type) {
	case *wire.ClientMove:
		to, v := w.state.permissions.resolve(t, f.Ref)
		if !v.ok() || to.k == nil || !to.k.owned {
			return false
		}
		return w.waitFor(t, to.k.destination().Parent, f.Location.Parent)
	case *wire.ClientAddInterest:
		if _, hold := w.state.permissions.mayOpen(t, f.Parent, f.Zones); hold {
			return w.waitFor(t, f.Parent)
		}
	}
	return false
}

// bucket is a token bucket.
type bucket struct {
	tokens float64
	at     int64
}

// take takes n tokens and reports whether there were enough. The bucket regains rate tokens a second, up to burst.
func (b *bucket) take(n, rate, burst float64, now int64) bool {
	b.tokens = min(burst, b.tokens+rate*float64(now-b.at)/1e9)
	b.at = now
	if b.tokens < n {
		return false
	}
	b.tokens -= n
	return true
}
