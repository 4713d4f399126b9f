package clientagent

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// setState changes the state of a session. Lowering it closes the session's interests (rule 87).
func (s *State) setState(t *session, state wire.SessionState) {
	if t.state == state {
		return
	}
	if s.restrictions.maintenance.shutsOut(t.account, state) {
		t.turnAway()
		return
	}
	lowered := state < t.state
	t.state = state
	if lowered {
		t.lowered = s.now + int64(s.cfg.History)
		s.interests.closeInterests(t)
	}
	if t.watchList != nil {
		s.objects.relist(t)
	}
	t.conn.send(&wire.ClientState{State: t.state, Account: t.account})

	t.early.expected = false
	if state == wire.StateEstablished {
		s.releaseEarly(t)
	} else {
		s.refuseAllEarly(t)
	}
}

// setClientID binds a session to an account. The session keeps its own channel, so that replies still find it (rules
// 91, 92).
func (s *State) setClientID(t *session, account do.ID) {
	if t.account == account {
		return
	}
	if s.restrictions.maintenance.shutsOut(account, t.state) {
		t.turnAway()
		return
	}
	if !t.account.IsZero() && s.sessions.leave(t, do.Account(t.account)) {
		s.unlisten(do.Account(t.account))
	}
	t.account = account
	s.noteLogin(account)
	if !account.IsZero() && s.sessions.join(t, do.Account(account)) {
		s.listen(do.Account(account))
	}
	s.hooks.tell(t, s.hooks.login, fields.AppendBin(nil, account[:]))
	if t.hooked {
		t.mirrorPostRemoves()
	}
	t.conn.send(&wire.ClientState{State: t.state, Account: t.account})
}

// declare tells clients about an object that they do not see (rule 89).
func (s *State) declare(m *wire.Message, b *wire.DeclareObject) error {
	if s.schema.class(b.Class) == nil {
		s.out.SendTo(m.From, s.self, &wire.Failed{
			Context: b.Context, Of: m.Body.Type(), DO: b.DO, Code: wire.CodeNoClass, Text: fmt.Sprintf("class %d", b.Class),
		})
		return fmt.Errorf("clientagent: declare %s: no class %d: %w", b.DO, b.Class, errRefused)
	}
	return s.sessions.each(m, func(t *session) {
		k := s.objects.know(t, s.objects.get(b.DO, b.Class))
		if k.declared {
			return
		}
		k.declared, k.told = true, true
		t.conn.send(&wire.ClientDeclare{Alias: k.o.alias, DO: b.DO, Class: b.Class})
	})
}

// undeclare undoes declare. For a while, frames for the object are still excused (rule 105).
func (s *State) undeclare(t *session, id do.ID) {
	k := s.objects.known(t, id)
	if k == nil || !k.declared {
		return
	}
	k.declared = false
	t.conn.send(&wire.ClientUndeclare{Alias: k.o.alias})
	s.objects.release(k, false)
}

// announce sends an event of an object to all addressed sessions that are logged in. For those that do not know the
// object, it is declared before the event and undeclared after it.
func (s *State) announce(m *wire.Message, b *wire.Announce) {
	if s.schema.class(b.Class) == nil || b.Fields.Len() == 0 {
		return // no client of this agent knows the class
	}
	o := s.objects.get(b.DO, b.Class)
	o.knownBy++ // keeps the object, and so its alias, until all sessions are told
	event := directedFrame(o.alias, b.Fields)
	for _, t := range slices.Clone(s.sessions.addressees(m)) {
		if t.holdsBack(m) || t.ejection.repeated {
			continue
		}

		k := s.objects.known(t, b.DO)
		if k == nil && t.state < wire.StateEstablished {
			continue
		}
		if !bytes.Equal(censor(o.class, k.relation(), b.Fields), b.Fields) {
			continue // the event is watched
		}
		known := k != nil && k.told
		if !known {
			k = s.objects.know(t, o)
			k.declared, k.told = true, true
			t.conn.send(&wire.ClientDeclare{Alias: o.alias, DO: b.DO, Class: b.Class})
		}
		t.conn.send(event)
		s.stats.Deliveries++
		if !known {
			s.undeclare(t, b.DO)
		}
	}
	o.knownBy--
	s.objects.drop(o)
}

func (s *State) openChannel(t *session, c do.Channel) {
	if c.IsZero() || slices.Contains(t.opened, c) {
		return
	}
	t.opened = append(t.opened, c)
	if s.sessions.join(t, c) {
		s.listen(c)
	}
}

func (s *State) closeChannel(t *session, c do.Channel) {
	i := slices.Index(t.opened, c)
	if i < 0 {
		return
	}
	t.opened = slices.Delete(t.opened, i, i+1)
	if s.sessions.leave(t, c) {
		s.unlisten(c)
	}
}

// networkAddress returns the addresses of the first addressed session.
func (s *State) networkAddress(m *wire.Message, b *wire.GetNetworkAddress) {
	all := s.sessions.addressees(m)
	if len(all) == 0 {
		text := "no such session"
		if s.logouts.addressed(m.To) != nil {
			text = wire.LoggingOut
		}
		s.out.SendTo(m.From, s.self, &wire.Failed{Context: b.Context, Of: b.Type(), Code: wire.CodeGone, Text: text})
		return
	}
	t := all[0]
	if !t.claim.by.IsZero() && m.From.Kind == do.KindSession {
		return // its client asks, and is let in where it is when the session has arrived
	}
	answer := &wire.NetworkAddress{
		Context: b.Context, Remote: t.conn.remote, Local: t.conn.local, Away: t.toldAway,
		Silent: uint32(t.conn.askedSilence() / 1e6),
	}
	if t.conn.keeps && t.reads&wire.ReadsMoving != 0 {
		answer.Agent = s.cfg.Address
	}
	s.out.SendTo(m.From, t.channel, answer)
}

// grant lists the fields of one object that a client may set although their keywords do not allow it.
type grant []fields.Number

// setSendable replaces a grant. An empty one removes it (rule 90). For a while, setting fields of the old grant is
// still excused.
func (t *session) setSendable(id do.ID, numbers []fields.Number) {
	old := t.grants[id]
	if len(numbers) == 0 {
		delete(t.grants, id)
	} else {
		t.grants[id] = grant(slices.Clone(numbers))
	}
	if slices.ContainsFunc(old, func(n fields.Number) bool { return !slices.Contains(numbers, n) }) {
		t.loseRight(id)
	}
}
