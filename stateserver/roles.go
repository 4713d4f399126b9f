package stateserver

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// roles has the process of each role, and the processes that wait for it. All roles are in partition 0, so that one State
// decides. They are not stored: who has a role tells the next State, and one that does not know asks (TakeRole).
type roles struct {
	state *State
	all   map[do.Channel]*roleState
	ends  agenda.List[*roleState] // roles without a process, by the time at which their objects are deleted
	saved []do.Channel            // seats of pools that have objects in a saved world

	uberdogs map[do.ID]*uberdog // that processes with a role serve
	again    int64              // when messages to UberDOGs that are served are passed on; 0: there are none
}

// roleState is an AI that several processes can be, one at a time.
type roleState struct {
	agenda.Entry
	ai      do.Channel
	process do.Channel // zero if the last one has ended, or is not known
	joins   uint32     // how often it has joined the cluster again
	turn    uint64     // number of the process, or of the last one; greater than all before, also those of a lost State
	vacant  bool       // no process has the role
	asked   uint32     // context of the question who has it
	next    []candidate
	seat    seat
}

// candidate is a process that waits for a role.
type candidate struct {
	request
	joins uint32
	rank  string // see wire.Program
	again bool   // it waits only to learn whether the role is free
}

func candidateOf(m *wire.Message, b *wire.TakeRole) candidate {
	return candidate{request: requestOf(m), joins: b.Joins, rank: b.Rank, again: b.Again}
}

// take gives the role to the sender, at once or when its turn comes.
func (rs *roles) take(m *wire.Message, b *wire.TakeRole, out *wire.Outbox) error {
	r := requestOf(m)
	if b.Role.Kind != do.KindAI {
		return rs.state.fail(r, wire.CodeMalformed, "no role", out)
	}
	x, by := rs.of(b.Role), candidateOf(m, b)
	if rs.isBeingPassed(x) {
		return rs.turnAway(by, out)
	}
	if x.process == m.From || x.process.IsZero() && (x.vacant || b.Again && !b.Back) {
		rs.give(x, by, out)
		return nil
	}
	if b.Again && !x.process.IsZero() {
		return rs.state.fail(r, wire.CodeExists, "another process has the role", out)
	}
	rs.enqueue(x, by)
	if x.process.IsZero() {
		x.asked = rs.state.newContext()
		out.SendTo(x.ai, rs.state.self, &wire.TakeRole{Context: x.asked, Role: x.ai})
	}
	return nil
}

// enqueue has a process wait for a role. Each waiting process repeats its request once a second, so a repeat that
// changes nothing stays out of the log.
func (rs *roles) enqueue(x *roleState, c candidate) {
	i := slices.IndexFunc(x.next, func(o candidate) bool { return o.From == c.From })
	if i < 0 {
		rs.state.note(x.ai.ID)
		x.next = append(x.next, c)
		return
	}

	if before := x.next[i]; before.rank != c.rank || before.joins != c.joins || before.Context != c.Context {
		rs.state.note(x.ai.ID)
	}
	x.next[i] = c
}

// nobody is called when no process has answered the question who has a role.
func (rs *roles) nobody(context uint32, out *wire.Outbox) {
	for _, x := range rs.all {
		if x.asked == context && x.process.IsZero() && len(x.next) > 0 {
			rs.giveNext(x, out)
			rs.refuseOthers(x, out)
			return
		}
	}
}

// refuseOthers answers the processes that wanted a role only if it was free. Those of a pool then try the next seat.
func (rs *roles) refuseOthers(x *roleState, out *wire.Outbox) {
	for _, c := range x.next {
		if c.again {
			_ = rs.state.fail(c.request, wire.CodeExists, "another process has the role", out)
		}
	}
	x.next = slices.DeleteFunc(x.next, func(c candidate) bool { return c.again })
}

// of returns a role, and makes it if there is none.
func (rs *roles) of(ai do.Channel) *roleState {
	x := rs.all[ai]
	if x == nil {
		x = &roleState{ai: ai, vacant: rs.state.cfg.Epoch < 2} // nobody had the partition before
		rs.all[ai] = x
	}
	return x
}

func (rs *roles) give(x *roleState, to candidate, out *wire.Outbox) {
	rs.state.note(x.ai.ID)
	rs.ends.Remove(x)
	if x.process != to.From {
		x.process, x.turn = to.From, max(uint64(rs.state.now), x.turn+1, rs.state.turns[x.ai]+1)
		x.seat = seat{}
	}
	x.joins, x.vacant = to.joins, false
	to.Done(rs.state.self, out).Version.Inc = do.Incarnation(x.turn)
}

// giveNext gives the role to the waiting process with the newest release, and of several to the one that has waited longest.
func (rs *roles) giveNext(x *roleState, out *wire.Outbox) {
	newest := 0
	for i := range x.next {
		if x.next[i].rank > x.next[newest].rank {
			newest = i
		}
	}
	next := x.next[newest]
	x.next = slices.Delete(x.next, newest, newest+1)
	rs.give(x, next, out)
}

// leave is called when a process has ended. The next one gets the role at once. If there is none, all States keep the messages
// for the AI.
func (rs *roles) leave(m *wire.Message, b *wire.LeaveRole, out *wire.Outbox) {
	x := rs.all[b.Role]
	if x == nil {
		return
	}
	rs.state.note(b.Role.ID)
	if x.process != m.From {
		x.next = slices.DeleteFunc(x.next, func(o candidate) bool { return o.From == m.From && o.joins <= b.Joins })
		return
	}
	if b.Joins < x.joins {
		return // it has come back since
	}
	x.process, x.vacant = do.Channel{}, true
	rs.tellAll(&wire.RestAI{AI: x.ai, Gone: true, Turn: x.turn}, out)
	switch {
	case len(x.next) > 0:
		rs.giveNext(x, out)
	case b.Grace >= 0:
		rs.ends.Add(rs.state.now+b.Grace, x)
		rs.vacated(x, out)
	}
}

// expire deletes the objects of roles that no process has taken in time.
func (rs *roles) expire(out *wire.Outbox) {
	rs.passOn(out)
	for rs.ends.Due(rs.state.now) {
		x := rs.ends.First()
		rs.ends.Remove(x)
		rs.state.note(x.ai.ID)
		if !rs.closeSeat(x, out) {
			rs.ends.Add(rs.state.now+surveyTime, x)
			continue
		}

		delete(rs.all, x.ai)
		rs.forget(x, out)
		rs.tellAll(&wire.DeleteAIObjects{AI: x.ai}, out)
	}
}

// tellAll sends a message to all States, including this one. The others get it before anybody can react to what comes next.
func (rs *roles) tellAll(b wire.Body, out *wire.Outbox) {
	m := wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: rs.state.self, Body: b}
	out.Send(m.To, m.From, m.Body)
	_ = rs.state.dispatch(&m, out) // none of these messages is refused
}

// rest is the time in which an AI is between two processes. Its calls and events wait in the mail meanwhile.
type rest struct {
	gone bool // the process has ended; before that it still gets values and answers
}

// restAI begins to keep the messages for an AI. If its process is gone, its open calls end with an unknown outcome.
func (s *State) restAI(m *wire.Message, b *wire.RestAI, out *wire.Outbox) {
	s.note(b.AI.ID)
	if b.Turn < s.turns[b.AI] { // the next process is there already
		s.stateDone(m, b.Context, s.cfg.Partitions, out)
		return
	}
	s.roles.unserve(b.AI)
	if !b.Gone && s.isLeaving(b.AI) && s.handBacks.able[b.AI] {
		s.mail.deliverOfLeavers(b.AI, out)
		s.roles.evacuate(b.AI, out)
	}
	if r := s.rest(b.AI); b.Gone {
		r.gone = true
		delete(s.backlogs, b.AI)
		s.aiGone(b.AI, out)
	}
	s.stateDone(m, b.Context, s.cfg.Partitions, out)
}

// rest returns the rest of an AI, and begins one if it has none.
func (s *State) rest(ai do.Channel) *rest {
	if s.resting[ai] == nil {
		s.resting[ai] = &rest{}
	}
	return s.resting[ai]
}

// aiGone ends what the process of an AI was asked.
func (s *State) aiGone(ai do.Channel, out *wire.Outbox) {
	s.loans.revokeAll(func(l *loan) bool { return l.ai == ai }, out)
	s.calls.aiDied(ai, out)
	s.waits.endWords(ai)
	s.handBacks.aiGone(ai, out)
	s.passes.forget(ai)
}

// wakeAI sends the new process of an AI its objects, then the kept messages, and then the answer that this was all.
func (s *State) wakeAI(m *wire.Message, b *wire.WakeAI, out *wire.Outbox) {
	if b.Page == 0 && s.waitsForLate(m, b.AI) {
		return
	}
	switch {
	case b.Turn > s.turns[b.AI]:
		if !s.isGone(b.AI) {
			s.aiGone(b.AI, out) // the news of it is late
		}
		s.note(b.AI.ID)
		s.turns[b.AI] = b.Turn
		s.reportSavedSeats(b.AI, out)
		delete(s.backlogs, b.AI)
		if b.Page != 0 || b.Hold { // calls and events must not come before their objects
			s.rest(b.AI).gone = false
		}
	case b.Page != 0 && (b.Turn < s.turns[b.AI] || s.isGone(b.AI)): // the process has ended since it asked
		s.stateDone(m, b.Context, nil, out)
		return
	}
	if s.waits.deadAIs.drop(b.AI.ID); b.Page == 0 {
		s.askHeld(m, &wire.AskHeld{Owners: []do.Channel{b.AI}, AI: b.AI}, out)
	} else if !s.sendPage(m, b.AI, b.Context, b.Page, out) {
		return
	}
	s.departures.processBegan(b.AI, b.Turn)
	if !b.Hold {
		s.endRest(b.AI, out)
	}
	if b.Inherit && b.Context != 0 {
		done := &wire.StateDone{Context: b.Context, Partitions: s.cfg.Partitions, Unanswered: s.unansweredOf(b.AI)}
		out.SendTo(m.From, s.self, done)
		return
	}
	s.stateDone(m, b.Context, s.cfg.Partitions, out)
}

// endRest sends an AI the calls and events that were kept for it, and keeps no more.
func (s *State) endRest(ai do.Channel, out *wire.Outbox) {
	if s.resting[ai] != nil {
		s.note(ai.ID)
		delete(s.resting, ai)
	}
	s.mail.deliverAll(ai, out)
}

// waitsForLate has a message wait for the objects of an AI that still lack their rows, and reports whether there are any.
func (s *State) waitsForLate(m *wire.Message, ai do.Channel) bool {
	late := append(s.restorer.late(ai), s.revivals.late(ai)...)
	if len(late) > 0 {
		s.waits.queue(m, distinct(late), false)
	}
	return len(late) > 0
}

// stateDone answers a request to all States, for the partitions in which it is done.
func (s *State) stateDone(m *wire.Message, context uint32, partitions []do.Partition, out *wire.Outbox) {
	if context != 0 {
		out.SendTo(m.From, s.self, &wire.StateDone{Context: context, Partitions: partitions})
	}
}

// isLeaving reports whether the process of a role is finishing its handlers.
func (e *env) isLeaving(ai do.Channel) bool {
	b := e.backlogs[ai]
	return e.resting[ai] != nil && !e.isGone(ai) && (b == nil || b.done)
}

// isGone reports whether this AI has no process now.
func (e *env) isGone(ai do.Channel) bool {
	r := e.resting[ai]
	return r != nil && r.gone
}

// uberdog is an UberDOG that a process with a role serves. Events and calls that arrive while no process serves it are kept.
type uberdog struct {
	role   *roleState
	served bool
	kept   []wire.Message
	turns  []keptTurn // of kept
	weight int
}

// passOnAfter is how long an undeliverable message waits if its UberDOG seems to be served. Either the news of a new process or
// the news of the old one's end is still on its way.
const passOnAfter = int64(100 * time.Millisecond)

// serve forwards the kept messages to the process that serves an UberDOG now.
func (rs *roles) serve(m *wire.Message, b *wire.ServeUberDOG, out *wire.Outbox) {
	d := rs.uberdogs[b.UberDOG]
	if d == nil {
		d = &uberdog{}
		rs.uberdogs[b.UberDOG] = d
	}
	rs.state.note(b.UberDOG)
	d.role, d.served = rs.all[b.Role], true
	for _, k := range rs.takeUnserved(d) {
		out.SendTo(m.From, rs.state.self, &wire.Unserved{UberDOG: b.UberDOG, Message: k})
	}
	rs.state.done(requestOf(m), nil, out)
}

// unserve notes that the process of a role no longer serves its UberDOGs.
func (rs *roles) unserve(ai do.Channel) {
	for id, d := range rs.uberdogs {
		if d.role != nil && d.role.ai == ai {
			rs.state.note(id)
			d.served = false
		}
	}
}

// unserved keeps a message for an UberDOG that no process serves.
func (rs *roles) unserved(b *wire.Unserved, out *wire.Outbox) {
	d := rs.uberdogs[b.UberDOG]
	if d == nil || len(d.kept) >= maxKept || d.weight >= maxKeptWeight {
		rs.refuse(&b.Message, out)
		return
	}
	rs.keepUnserved(rs.state.kept.newTurn(), b)
}

func (rs *roles) keepUnserved(turn keptTurn, b *wire.Unserved) {
	s, d := rs.state, rs.uberdogs[b.UberDOG]
	d.kept = append(d.kept, b.Message)
	d.turns = append(d.turns, turn)
	d.weight += new(wire.Scale).Weigh(b)
	s.kept.add(turn, wire.Message{To: []do.Channel{s.self}, From: s.self, Body: new(*b)})

	if d.served && rs.again == 0 {
		rs.again = s.now + passOnAfter
	}
}

// takeUnserved removes the messages that are kept for an UberDOG, and returns them.
func (rs *roles) takeUnserved(d *uberdog) []wire.Message {
	for _, turn := range d.turns {
		rs.state.kept.remove(turn)
	}

	kept := d.kept
	d.kept, d.turns, d.weight = nil, nil, 0
	return kept
}

// refuse answers a call that cannot be delivered.
func (rs *roles) refuse(m *wire.Message, out *wire.Outbox) {
	if answer, ok := messagedirector.Nobody(m); ok {
		out.Send(answer.To, answer.From, answer.Body)
	}
}

// passOn forwards kept messages whose UberDOGs are served.
func (rs *roles) passOn(out *wire.Outbox) {
	if rs.again == 0 || rs.state.now < rs.again {
		return
	}
	rs.again = 0
	for _, id := range slices.SortedFunc(maps.Keys(rs.uberdogs), do.ID.Compare) {
		if d := rs.uberdogs[id]; d.served {
			for _, m := range rs.takeUnserved(d) {
				out.Send(m.To, m.From, m.Body)
			}
		}
	}
}

// forget removes the UberDOGs of a role that no process has taken in time.
func (rs *roles) forget(x *roleState, out *wire.Outbox) {
	for _, id := range slices.SortedFunc(maps.Keys(rs.uberdogs), do.ID.Compare) {
		if d := rs.uberdogs[id]; d.role == x {
			rs.state.note(id)
			delete(rs.uberdogs, id)
			for _, m := range rs.takeUnserved(d) {
				rs.refuse(&m, out)
			}
		}
	}
}
