package clientagent

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// sessions has all sessions, and finds those that a message is addressed to or comes from.
type sessions struct {
	*env
	byID     map[do.ID]*session
	returned map[do.ID]*session        // sessions whose clients came back, by their present connections
	unheard  []unheard                 // by time
	ends     ends                      // for operators
	order    []*session                // in any order; each session knows its index
	welcomed int                       // how many of them have said Hello
	channels map[do.Channel][]*session // sessions that listen to a channel: that of their account, or one to which the cluster makes them listen
	targets  []*session                // result of addressees
	naming   uint64                    // number of calls of addressees; marks the sessions found by the last one
}

// byConnection returns the session of a connection, or nil if it has none any more. A session has the id of its first connection.
func (ss *sessions) byConnection(id do.ID) *session {
	if t := ss.byID[id]; t != nil && t.conn.carrier.id == id {
		return t
	}
	return ss.returned[id]
}

// addressees returns the sessions to which a message is addressed. Sessions that have not said Hello are left out of
// messages to all clients, unless the message ends them (rule 85). The slice is valid until the next call.
func (ss *sessions) addressees(m *wire.Message) []*session {
	clear(ss.targets)
	ss.targets = ss.targets[:0]
	ss.naming++
	ends := m.Body.Type() == wire.TypeEject || m.Body.Type() == wire.TypeDrop
	for _, c := range m.To {
		switch c.Kind {
		case do.KindSession:
			ss.target(ss.byID[c.ID])
		case do.KindAllClients:
			for _, t := range ss.order {
				if ends || t.state != wire.StateNew {
					ss.target(t)
				}
			}
		}
		for _, t := range ss.channels[c] {
			ss.target(t)
		}
	}
	return ss.targets
}

func (ss *sessions) target(t *session) {
	if t != nil && t.named != ss.naming {
		t.named = ss.naming
		ss.targets = append(ss.targets, t)
	}
}

// addressed returns the first session in to, or nil.
func (ss *sessions) addressed(to []do.Channel) *session {
	for _, c := range to {
		if c.Kind == do.KindSession {
			if t := ss.byID[c.ID]; t != nil {
				return t
			}
		}
	}
	return nil
}

// sender returns the session that has sent a message, or nil. A session that was told that the outcome of a write is
// unknown is left out for a while: if the write succeeds after all, the session must get the value like any other.
func (ss *sessions) sender(m *wire.Message) *session {
	if m.From.Kind != do.KindSession {
		return nil
	}
	t := ss.byID[m.From.ID]
	if t != nil && t.unknownUntil > ss.now {
		return nil
	}
	return t
}

// eachSession calls f for each addressed session. If there is none, it refuses the request.
func (ss *sessions) eachSession(m *wire.Message, f func(*session)) error {
	all := slices.Clone(ss.addressees(m))
	if len(all) == 0 {
		ss.out.SendTo(m.From, ss.self, &wire.Failed{Context: m.Body.Facts().Context, Of: m.Body.Type(), Code: wire.CodeGone, Text: "no such session"})
		return fmt.Errorf("clientagent: %s: no such session: %w", m.Body.Type(), errRefused)
	}
	for _, t := range all {
		f(t)
	}
	return nil
}

// each is eachSession for requests that are answered by Done.
func (ss *sessions) each(m *wire.Message, f func(*session)) error {
	if err := ss.eachSession(m, func(t *session) { f(t); t.changeWill() }); err != nil {
		return err
	}
	if context := m.Body.Facts().Context; context != 0 {
		ss.acknowledge(m.From, m.To[0], &wire.Done{Context: context, Of: m.Body.Type()})
	}
	return nil
}

// remove takes a session out of the tables.
func (ss *sessions) remove(t *session) {
	delete(ss.byID, t.id)
	delete(ss.returned, t.conn.carrier.id)
	last := len(ss.order) - 1
	ss.order[t.at] = ss.order[last]
	ss.order[t.at].at = t.at
	ss.order[last] = nil
	ss.order = ss.order[:last]
}

// unbind removes a session from its account and channels, and returns the channels that no session uses any more.
func (ss *sessions) unbind(t *session) []do.Channel {
	var silent []do.Channel
	if !t.account.IsZero() && ss.leave(t, do.Account(t.account)) {
		silent = append(silent, do.Account(t.account))
	}
	for _, c := range t.opened {
		if ss.leave(t, c) {
			silent = append(silent, c)
		}
	}
	return silent
}

// join makes t listen to c, and reports whether it is the first session that does.
func (ss *sessions) join(t *session, c do.Channel) (first bool) {
	ss.channels[c] = append(ss.channels[c], t)
	return len(ss.channels[c]) == 1
}

// leave undoes join, and reports whether t was the last session that listened to c.
func (ss *sessions) leave(t *session, c do.Channel) (last bool) {
	i := slices.Index(ss.channels[c], t)
	ss.channels[c] = slices.Delete(ss.channels[c], i, i+1)
	if last = len(ss.channels[c]) == 0; last {
		delete(ss.channels, c)
	}
	return last
}
