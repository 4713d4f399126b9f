package clientagent

import (
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A session follows its avatar to the daemon that runs the avatar's AI. This file decides which sessions go, and when.
// handover.go moves them. "Sessions that follow their avatars" in docs/development/consistency.md has the steps.

// invitations is what an agent knows of sessions that are about to leave or to come.
type invitations struct {
	ais     []do.Channel        // that run in this daemon. Without any, no session leaves or comes
	seats   map[do.ID]int64     // until when there is room for a session of another agent
	asks    map[uint32]*session // by the context of the question for the avatar's AI
	visited []*session          // whose clients have reached the next agent
}

// trip is how far a session has come on the way to its avatar's daemon.
type trip struct {
	stage  tripStage
	parent do.ID      // of the avatar when the trip began
	ai     do.Channel // of the avatar, from tripKnown on
	due    int64      // when the stage ends by itself
	asked  uint32     // key in invitations.asks
	to     heir       // from tripInvited on
	ticket []byte
	misses int // invitations that have not led to a move
}

type tripStage uint8

const (
	tripSettles tripStage = iota // the avatar has just come to its parent
	tripKnown                    // its AI is known
	tripSeeks                    // a seat was asked for
	tripInvited                  // the client was asked to visit
	tripVisited                  // it has, and the session is in invitations.visited
)

const (
	// settleFor is how long an avatar stays below a parent before its session follows.
	settleFor = int64(time.Second)
	// stayFor is how long a session that has moved stays at least.
	stayFor = int64(5 * time.Second)
	// seekEvery is the time between two requests for a seat.
	seekEvery = int64(5 * time.Second)
	// inviteFor is how long after an invitation the move may begin. A seat is kept for twice as long.
	inviteFor = int64(10 * time.Second)
	// maxMisses is how often the pause after an unanswered invitation doubles.
	maxMisses = 7
	// maxSeats is how many sessions a worker expects at once.
	maxSeats = 256
)

// agentsOf is the channel of the agents in the daemon that runs an AI.
func agentsOf(ai do.Channel) do.Channel { return do.ControlOf(do.RoleClientAgent, ai.ID) }

func (s *State) setLocalAIs(ais []do.Channel) {
	for _, ai := range ais {
		s.listen(agentsOf(ai))
	}
	for _, ai := range s.invitations.ais {
		s.unlisten(agentsOf(ai))
	}
	s.invitations.ais = ais
}

// avatar returns the owned object that the session follows, or nil. Each agent must choose the same one.
func (t *session) avatar() (avatar *object) {
	best := 0
	for _, o := range t.owned {
		if o.location.IsZero() {
			continue
		}

		rank := 1
		if slices.ContainsFunc(t.handles, func(h *handle) bool { return h.follow != nil && h.follow.id == o.id }) {
			rank = 3
		} else if slices.Contains(t.objects, o.id) {
			rank = 2
		}
		if rank > best || (rank == best && o.id.Compare(avatar.id) < 0) {
			avatar, best = o, rank
		}
	}
	return avatar
}

// canFollow reports whether a move would cost the session nothing now. Messages to an account wait for the next agent
// only if no other session here has that account.
func (s *State) canFollow(t *session) bool {
	busy := t.conn.away() || t.conn.paused || t.catchingUp || t.arriving || t.gap != nil
	return !busy && !t.ended && t.canMove() && len(s.sessions.channels[do.Account(t.account)]) <= 1
}

// sweepTrip takes the next step that is due towards the avatar's daemon.
func (s *State) sweepTrip(t *session) {
	in, tr := &s.invitations, &t.trip
	if len(in.ais) == 0 || t.reads&wire.ReadsInvite == 0 || !t.failsOver() || s.leaves() {
		return
	}
	o := t.avatar()
	if o == nil {
		return
	}

	if o.location.Parent != tr.parent {
		*tr = trip{parent: o.location.Parent, due: s.now + settleFor, misses: tr.misses}
		if t.will.epoch > 0 {
			tr.due = max(tr.due, t.began+stayFor)
		}
	}
	if s.now < tr.due || !s.canFollow(t) {
		return
	}

	switch tr.stage {
	case tripSettles:
		tr.asked, tr.due = s.context(), s.now+seekEvery
		in.asks[tr.asked] = t
		ask := &wire.AskEntries{Context: tr.asked, Asker: s.self, DOs: []do.ID{o.id}}
		s.out.SendTo(do.ObjectChannel(o.id), s.self, ask)
	case tripKnown, tripSeeks:
		if !slices.Contains(in.ais, tr.ai) {
			tr.stage, tr.due = tripSeeks, s.now+seekEvery
			s.out.SendTo(agentsOf(tr.ai), s.self, &wire.Handover{Step: wire.HandoverAsk, Session: t.id})
		}
	case tripInvited, tripVisited:
		tr.misses = min(tr.misses+1, maxMisses)
		tr.stage, tr.due = tripSettles, s.now+inviteFor<<tr.misses
	}
}

// learnAI handles the entry of a session's avatar.
func (s *State) learnAI(t *session, b *wire.ZoneEntries) {
	delete(s.invitations.asks, b.Context)
	if tr := &t.trip; tr.asked == b.Context && len(b.Entries) == 1 && !b.Entries[0].AI.IsZero() {
		tr.stage, tr.ai, tr.due = tripKnown, b.Entries[0].AI, s.now
	}
}

// reserveSeat keeps room for a session of another agent, if there is any.
func (s *State) reserveSeat(from do.Channel, id do.ID) {
	seats := s.invitations.seats
	old, _ := s.wills.heirAt(from)
	apart := old.Address != "" && old.Address != s.cfg.Address // or else a client cannot choose between them
	if !apart || workerOf(id, s.cfg.Workers) != s.cfg.Worker || s.full() || s.leaves() || len(seats) >= maxSeats {
		return
	}

	seats[id] = s.now + 2*inviteFor
	s.out.SendTo(from, s.self, &wire.Handover{Step: wire.HandoverSeat, Session: id})
}

// invite asks a client to visit the agent that has a seat for it.
func (s *State) invite(from do.Channel, id do.ID) {
	t := s.sessions.byID[id]
	to, offers := s.wills.heirAt(from)
	if t == nil || t.trip.stage != tripSeeks || !offers {
		return
	}

	secret := sha256.Sum256(slices.Concat(t.conn.tokens.newest[:], from.ID[:]))
	tr := &t.trip
	tr.stage, tr.to, tr.due = tripInvited, to, s.now+inviteFor
	tr.ticket = slices.Concat(id[:], secret[:wire.TokenSize])
	t.conn.send(&wire.ClientInvite{To: to.Address, Ticket: tr.ticket})
}

// visit handles ClientVisit, the only frame on the carrier of x.
func (s *State) visit(x *session, f *wire.ClientVisit) {
	var id do.ID
	if len(f.Ticket) != len(id)+wire.TokenSize {
		x.eject(wire.ReasonNoSession, "this is not the ticket of a ClientInvite")
		return
	}

	copy(id[:], f.Ticket)
	if len(s.invitations.ais) > 0 {
		visited := &wire.Handover{Step: wire.HandoverVisited, Session: id, Ticket: slices.Clone(f.Ticket)}
		s.out.SendTo(do.Session(id), s.self, visited)
	}
	s.output.cuts = append(s.output.cuts, Out{Session: x.conn.carrier.id, Close: true, Sought: true})
	s.dissolve(x)
}

// visited lets a session move, if its client has come to the right agent. Any of its workers may say so.
func (s *State) visited(from do.Channel, b *wire.Handover) {
	t := s.sessions.byID[b.Session]
	if t == nil || t.trip.stage != tripInvited || subtle.ConstantTimeCompare(b.Ticket, t.trip.ticket) == 0 {
		return
	}

	if s.wills.workerFor(from, t.id) == t.trip.to.channel {
		t.trip.stage = tripVisited
		s.invitations.visited = append(s.invitations.visited, t)
	}
}

// nextMove returns the order that moves some of the sessions whose clients have visited, or nil.
func (in *invitations) nextMove() *wire.MoveSessions {
	i := slices.IndexFunc(in.visited, func(t *session) bool { return t.trip.stage == tripVisited })
	if i < 0 {
		return nil
	}

	to := in.visited[i].trip.to
	return &wire.MoveSessions{To: to.channel, Addr: to.Address, Invited: true}
}

// takeVisited returns the sessions that can move to an agent now. Its other visitors begin again.
func (s *State) takeVisited(to do.Channel) (all []*session) {
	for _, t := range s.invitations.visited {
		tr := &t.trip
		if tr.stage != tripVisited || tr.to.channel != to {
			continue
		}

		tr.stage = tripSettles
		if o := t.avatar(); s.now < tr.due && s.canFollow(t) && o != nil && o.location.Parent == tr.parent {
			all = append(all, t)
		}
	}
	return all
}

// sweep forgets what is over.
func (in *invitations) sweep(now int64) {
	maps.DeleteFunc(in.seats, func(_ do.ID, until int64) bool { return until <= now })
	maps.DeleteFunc(in.asks, func(context uint32, t *session) bool { return t.ended || t.trip.asked != context })
	in.visited = slices.DeleteFunc(in.visited, func(t *session) bool { return t.ended || t.trip.stage != tripVisited })
}
