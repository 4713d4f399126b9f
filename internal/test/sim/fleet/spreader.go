package fleet

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
)

const spreadEvery = 500 * ms

// spreader is the shell of a daemon's placement.Spreader and placement.Bidder, as in package daemon.
type spreader struct {
	p       *process
	core    placement.Spreader
	bidder  placement.Bidder
	release placement.Program
	games   []*hosted
	heard   map[*process]signals // also its own

	move    *placement.RoleMove // that it has ordered as the leader; nil: none is under way
	ordered time.Duration

	failedMove time.Duration // when a role that was moved here last failed, for the oracle
}

// signals are what a daemon's subscriptions say of its game.
type signals struct {
	wary  bool
	roles []roleSignals
}

type roleSignals struct{ holds, offers, surveyed bool }

// host starts the game in a daemon. g may be nil.
func (g *game) host(p *process) {
	if g == nil {
		return
	}

	s := &spreader{p: p, release: releases[g.f.rand.IntN(g.releases)], heard: map[*process]signals{}}
	p.spread = s
	g.f.note("%s has release %s", p.name, s.release.Rank)
	for _, r := range g.roles {
		h := &hosted{role: r, p: p}
		s.games = append(s.games, h)
		p.later(g.f.delay(), h.join)
	}
	p.every(spreadEvery, s.tick)
}

// drain stops the games when their handlers have ended. s may be nil.
func (s *spreader) drain() {
	if s == nil {
		return
	}

	s.tell()
	for _, h := range s.games {
		if h.serves() {
			s.p.later(s.p.f.within(2*second), h.stop)
		} else {
			h.stop()
		}
	}
}

func (s *spreader) offers(h *hosted) bool {
	switch {
	case !h.restartable || s.p.told != 0:
		return false
	case h.holds():
		return h.serves()
	}
	return s.bidder.Takes(s.p.clock(), h.name) && !s.p.doubts
}

func (s *spreader) tell() {
	p := s.p
	own := signals{wary: s.bidder.Wary(p.clock())}
	for _, h := range s.games {
		own.roles = append(own.roles, roleSignals{h.holds(), s.offers(h), h.serves() && p.told == 0})
		if h.serves() {
			h.served = p.f.now
		}
	}

	s.heard[p] = own
	for _, q := range p.daemonPeers() {
		p.post(q, func(*peer) { q.spread.heard[p] = own })
	}
}

func (s *spreader) view() placement.RoleView {
	f, cluster := s.p.f, s.p.view()
	v := placement.RoleView{Settled: cluster.Complete && len(cluster.Vacant(len(f.shards))) == 0}
	for _, r := range f.game.roles {
		v.Roles = append(v.Roles, placement.Role{Name: r.name})
	}

	var programs []placement.Program
	for _, d := range cluster.Daemons {
		o := f.find(d.ID)
		v.Daemons = append(v.Daemons, d.ID)
		v.Settled = v.Settled && (d.Connected || o == s.p)
		if len(f.shards) == 1 && len(d.Shards) > 0 {
			v.Owner = d.ID
		}
		s.heard[o].addTo(&v, o)

		i := slices.IndexFunc(programs, func(r placement.Program) bool { return r.Rank == o.spread.release.Rank })
		if i < 0 {
			i, programs = len(programs), append(programs, o.spread.release)
		}
		programs[i].Daemons = append(programs[i].Daemons, d.ID)
	}

	for i := range v.Roles {
		v.Roles[i].Releases = programs
	}
	slices.SortFunc(v.Daemons, do.ID.Compare)
	return v
}

func (said signals) addTo(v *placement.RoleView, by *process) {
	if said.wary {
		v.Wary = append(v.Wary, by.id)
	}

	for i, of := range said.roles {
		r := &v.Roles[i]
		if of.holds {
			r.Holder, r.Movable = by.id, of.offers
		} else if of.offers {
			r.Takers = append(r.Takers, by.id)
		}
		if of.surveyed {
			r.Uses = map[string]bool{"Shop": false, "Lantern": false, "Dragon": false}
			r.Uses[by.spread.games[i].class] = true
		}
	}
}

func (s *spreader) tick() {
	p := s.p
	if p.told != 0 {
		return
	}

	s.tell()
	v := s.view()
	s.bidder.Observe(p.id, v)
	if m := s.move; m != nil && p.f.now < s.ordered+time.Minute &&
		slices.Contains(v.Daemons, m.From) && slices.Contains(v.Daemons, m.To) {
		return
	}
	if p.keeper.Leads() == 0 {
		return
	}

	move, ok := s.core.Next(p.clock(), v)
	if !ok {
		return
	}
	s.move, s.ordered = &move, p.f.now
	s.send(move.To, func(to *spreader) {
		to.take(move, func() {
			to.send(p.id, func(*spreader) {
				if s.move == &move {
					s.move = nil
				}
			})
		})
	})
}

// send runs a function at a daemon, which may be this one.
func (s *spreader) send(to do.ID, there func(*spreader)) {
	if q := s.p.peer(to); to == s.p.id {
		s.p.later(0, func() { there(s) })
	} else if q != nil {
		s.p.post(q, func(*peer) { there(q.spread) })
	}
}

func (s *spreader) game(role string) *hosted {
	return s.games[slices.IndexFunc(s.games, func(h *hosted) bool { return h.name == role })]
}

// take is the new daemon's part of a move.
func (s *spreader) take(m placement.RoleMove, done func()) {
	p, h := s.p, s.game(m.Role)
	if !s.offers(h) || !s.bidder.Choose(p.clock(), m.Role) {
		done()
		return
	}
	p.f.game.judgePull(h)
	h.pulled = true

	before, until, asked := h.requests, p.f.now+time.Minute, false
	var look func()
	look = func() {
		if h.serves() || !s.bidder.Chosen(m.Role) || p.f.now >= until {
			s.bidder.Abandon(m.Role)
			h.pulled = false
			done()
			return
		}

		if !asked && h.requests >= before+2 {
			asked = true
			s.send(m.From, func(from *spreader) {
				if !from.give(h) {
					from.send(p.id, func(*spreader) { until = 0 })
				}
			})
		}
		p.later(placement.TickEvery, look)
	}
	look()
}

// give is the old daemon's part of a move.
func (s *spreader) give(to *hosted) bool {
	h := s.game(to.name)
	if !s.offers(h) || !h.serves() {
		return false
	}

	s.p.f.game.judgeMove(h, to)
	s.p.f.interrupt(s.p, to.p)
	h.stop()
	h.join()
	return true
}
