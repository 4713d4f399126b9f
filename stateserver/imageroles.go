package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// What is known of AIs and UberDOGs is in the images of their ids. Of what is kept for an AI, the events are there, and the calls with
// their objects.

// openRoles adds the roles, the UberDOGs that they serve, and the AIs between two processes.
func (im *Images) openRoles(add func(id do.ID, m wire.Message)) {
	s := im.state
	to := []do.Channel{s.self}
	for ai, r := range s.resting {
		add(ai.ID, wire.Message{To: to, From: s.self, Body: &wire.RestAI{AI: ai, Gone: r.gone}})
		for _, k := range r.kept {
			if k.call == nil {
				add(ai.ID, wire.Message{To: []do.Channel{ai}, From: k.from, Body: k.body})
			}
		}
	}
	for ai, turn := range s.awake {
		add(ai.ID, wire.Message{To: to, From: s.self, Body: &wire.WakeAI{AI: ai, Turn: turn}})
	}
	for ai, x := range s.roles.all {
		if x.process.IsZero() {
			if !x.vacant {
				continue // who waits asks again
			}
			leave := &wire.LeaveRole{Role: ai, Grace: -1}
			if slices.Contains(s.roles.ends.All(), x) {
				leave.Grace = s.roles.ends.At(x)
			}
			add(ai.ID, wire.Message{To: to, From: s.self, Body: leave})
			continue
		}
		add(ai.ID, wire.Message{To: to, From: x.process, Body: &wire.TakeRole{Role: ai, Turn: x.turn, Joins: x.joins}})
		for _, r := range x.next {
			add(ai.ID, wire.Message{To: to, From: r.From, Body: &wire.TakeRole{Role: ai, Context: r.Context, Joins: r.joins, Rank: r.rank}})
		}
	}
	for id, d := range s.roles.uberdogs {
		serve := &wire.ServeUberDOG{UberDOG: id}
		if d.role != nil {
			serve.Role = d.role.ai
		}
		if d.served {
			serve.Context = 1
		}
		add(id, wire.Message{To: to, From: s.self, Body: serve})
		for _, m := range d.kept {
			add(id, wire.Message{To: to, From: s.self, Body: &wire.Unserved{UberDOG: id, Message: m}})
		}
	}
}

// goOnWithRole takes over what openRoles has added.
func (s *State) goOnWithRole(m *wire.Message) {
	rs := &s.roles
	switch b := m.Body.(type) {
	case *wire.RestAI:
		s.resting[b.AI] = &resting{gone: b.Gone}
	case *wire.WakeAI:
		s.awake[b.AI] = b.Turn
	case *wire.SendFields:
		s.resting[m.To[0]].keep(keptMessage{from: m.From, body: b})
	case *wire.TakeRole:
		if x := rs.of(b.Role); x.process.IsZero() {
			x.process, x.turn, x.joins = m.From, b.Turn, b.Joins
		} else {
			x.next = append(x.next, candidate{requestOf(m), b.Joins, b.Rank})
		}
	case *wire.LeaveRole:
		x := rs.of(b.Role)
		if x.vacant = true; b.Grace >= 0 {
			rs.ends.Add(b.Grace, x)
		}
	case *wire.ServeUberDOG:
		d := &uberdog{served: b.Context != 0}
		if !b.Role.IsZero() {
			d.role = rs.of(b.Role)
		}
		rs.uberdogs[b.UberDOG] = d
	case *wire.Unserved:
		d := rs.uberdogs[b.UberDOG]
		d.kept = append(d.kept, b.Message)
		d.weight += new(wire.Scale).Weigh(b)
		if d.served {
			rs.again = s.now + passOnAfter
		}
	}
}
