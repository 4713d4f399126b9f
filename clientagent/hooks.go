package clientagent

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// hooks are how the game hears of sessions: by an UberDOG of the class Sessions (package uberdog/sessions), if its schema has one. While
// the UberDOG decides whether a client may come in, the client hears nothing, and its frames wait.
type hooks struct {
	to                            do.ID // the UberDOG; zero: there is none
	connect, login, presence, end *do.Field
}

// hooksOf finds the hooks in a schema. A class that only has the same name is none.
func hooksOf(schema *do.Schema) (h hooks) {
	for _, b := range schema.UberDOGs() {
		class := schema.Class(b.Class)
		if class.Name() != "Sessions" {
			continue
		}
		found := true
		field := func(name string, sample []byte) *do.Field {
			f := class.FieldByName(name)
			found = found && f != nil && f.Type.Check(sample) == nil
			return f
		}
		h = hooks{
			to: b.ID, connect: field("Connect", client(&session{}, &wire.ClientHello{})), login: field("Login", fields.AppendBin(nil, b.ID[:])),
			presence: field("Presence", fields.AppendBool(nil, true)), end: field("End", ended(&session{}, 0, "")),
		}
		if found && h.connect.Reply != nil && h.connect.Reply.Check(fields.AppendTexts(nil, nil)) == nil {
			return h
		}
	}
	return hooks{}
}

// client is the argument of Connect.
func client(t *session, f *wire.ClientHello) []byte {
	b := fields.AppendArrayHeader(nil, 4)
	for _, s := range []string{t.conn.remote, t.conn.kind, f.Version, f.Meta} {
		b = fields.AppendString(b, s)
	}
	return b
}

// ended is the argument of End.
func ended(t *session, reason wire.Reason, text string) []byte {
	b := fields.AppendArrayHeader(nil, 4)
	b = fields.AppendBin(b, t.account[:])
	b = fields.AppendUint(b, uint64(reason))
	b = fields.AppendString(b, text)
	return fields.AppendTexts(b, t.data)
}

// askGame asks the game whether a client may come in. Until the answer comes, the client's frames wait, and what its session is sent.
func (w *waitingInputs) askGame(t *session, f *wire.ClientHello) {
	s := w.state
	h := &s.hooks
	if h.to.IsZero() {
		return
	}
	t.waiting.asked, t.waiting.until = s.context(), s.now+int64(s.cfg.HelloTimeout) // first, so that a client which is refused here is not welcomed
	args := client(t, f)
	if err := h.connect.Type.Check(args); err != nil {
		t.eject(wire.ReasonConstraint, fmt.Sprintf("hello: %v", err))
		return
	}
	t.hooked = true
	t.mirrorPostRemoves()
	s.out.SendTo(do.UberDOG(h.to), t.channel, &wire.Call{
		Context: t.waiting.asked, Caller: t.channel, DO: h.to, Field: h.connect.Number, Args: args, Deadline: t.waiting.until,
	})
}

// answeredConnect lets a client in, or refuses it. It returns false for replies to other calls.
func (w *waitingInputs) answeredConnect(m *wire.Message, b *wire.CallReply) bool {
	s := w.state
	if s.hooks.to.IsZero() {
		return false
	}
	t := s.sessions.addressed(m.To)
	if t == nil || t.waiting.asked == 0 || t.waiting.asked != b.Context {
		return false
	}
	if b.Code != wire.CodeOK {
		t.hooked = false // the game knows
		t.mirrorPostRemoves()
		t.refuse(b.Code, b.Text)
		return true
	}
	data, err := fields.ReadTexts(b.Result)
	if err != nil {
		t.eject(wire.ReasonInternal, "Connect did not answer")
		return true
	}
	for name, text := range data {
		t.keep(name, text)
	}
	t.mirrorPostRemoves()
	w.resumeOne(t)
	return true
}

// refuse ends the session of a client that may not come in, or not yet.
func (t *session) refuse(code wire.Code, text string) {
	switch {
	case code > wire.CodeReason:
		t.eject(wire.Reason(code-wire.CodeReason), text)
	case code == wire.CodeHandler, code == wire.CodeDenied:
		t.eject(wire.ReasonKicked, text)
	case t.failsForMaintenance(code):
		t.turnAway()
	default:
		t.eject(wire.ReasonNotReady, "the game does not answer: "+text)
	}
}

// sweepAsked refuses a client about which the game does not decide.
func (w *waitingInputs) sweepAsked(t *session) {
	s := w.state
	if t.waiting.asked != 0 && s.now > t.waiting.until {
		t.refuse(wire.CodeTimeout, wire.CodeTimeout.String())
	}
}

// loseAsked refuses the clients about which a lost process had to decide.
func (w *waitingInputs) loseAsked(b *wire.LinkLost) {
	s := w.state
	if s.hooks.to.IsZero() || !b.Ends(do.UberDOG(s.hooks.to)) {
		return
	}
	for _, t := range s.sessions.order {
		if t.waiting.asked != 0 {
			t.refuse(wire.CodeLinkLost, wire.CodeLinkLost.String())
		}
	}
}

// tell tells the game of a session that it has let in.
func (h *hooks) tell(t *session, f *do.Field, value []byte) {
	if t.hooked && !h.to.IsZero() {
		m := h.event(t, f, value)
		t.env.out.Send(m.To, m.From, m.Body)
	}
}

func (h *hooks) event(t *session, f *do.Field, value []byte) wire.Message {
	return wire.Message{To: []do.Channel{do.UberDOG(h.to)}, From: t.channel, Body: &wire.SendFields{
		DO: h.to, Fields: fields.MapOf(fields.Pair{Number: f.Number, Value: value}),
	}}
}
