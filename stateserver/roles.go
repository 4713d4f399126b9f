package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/agenda"
	"github.com/otpd/otpd/wire"
)

// roles has the process of each role, and the processes that wait for it. All roles are in partition 0, so that one State
// decides. They are not stored: who has a role tells the next State, and one that does not know asks (TakeRole).
type roles struct {
	state *State
	all   map[do.Channel]*roleState
	ends  agenda.List[*roleState] // roles without a process, by the time at which their objects are deleted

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
}

// candidate is a process that waits for a role.
type candidate struct {
	request
	joins uint32
	rank  string // see wire.Program
}

// take gives the role to the sender, at once or when its turn comes.
func (rs *roles) take(m *wire.Message, b *wire.TakeRole, out *wire.Outbox) error {
	r := requestOf(m)
	if b.Role.Kind != do.KindAI {
		return rs.state.fail(r, wire.CodeMalformed, "no role", out)
	}
	rs.state.note(b.Role.ID)
	x, by := rs.of(b.Role), candidate{r, b.Joins, b.Rank}
	if x.process == m.From || x.process.IsZero() && (x.vacant || b.Again && !b.Back) {
		rs.give(x, by, out)
		return nil
	}
	if b.Again && !x.process.IsZero() {
		return rs.state.fail(r, wire.CodeExists, "another process has the role", out)
	}
	if i := slices.IndexFunc(x.next, func(o candidate) bool { return o.From == m.From }); i >= 0 {
		x.next[i] = by
	} else {
		x.next = append(x.next, by)
	}
	if x.process.IsZero() {
		x.asked = rs.state.newContext()
		out.SendTo(x.ai, rs.state.self, &wire.TakeRole{Context: x.asked, Role: x.ai})
	}
	return nil
}

// nobody is called when no process has answered the question who has a role.
func (rs *roles) nobody(context uint32, out *wire.Outbox) {
	for _, x := range rs.all {
		if x.asked == context && x.process.IsZero() && len(x.next) > 0 {
			rs.state.note(x.ai.ID)
			rs.giveNext(x, out)
			return
		}
	}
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
	rs.ends.Remove(x)
	if x.process != to.From {
		x.process, x.turn = to.From, max(uint64(rs.state.now), x.turn+1, rs.state.awake[x.ai]+1)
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
	}
}

// expire deletes the objects of roles that no process has taken in time.
func (rs *roles) expire(out *wire.Outbox) {
	rs.passOn(out)
	for rs.ends.Due(rs.state.now) {
		x := rs.ends.First()
		rs.ends.Remove(x)
		rs.state.note(x.ai.ID)
		delete(rs.all, x.ai)
		rs.forget(x, out)
		rs.tellAll(&wire.DeleteAIObjects{AI: x.ai}, out)
	}
}

// tellAll sends a message to all States, including this one. The others get it before anybody can react to what comes next.
func (rs *roles) tellAll(b wire.Body, out *wire.Outbox) {
	m := wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: rs.state.self, Body: b}
	out.Send(m.To, m.From, m.Body)
	_ = rs.state.dispatch(&m, out) // neither message is refused
}
