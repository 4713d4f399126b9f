package messagedirector

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// openCalls has the calls to UberDOGs that have no reply yet, with the member that got each. A call to an object is
// failed by its State when the AI dies. An UberDOG has no State, and only the director knows which of its processes got
// a call, so the director does that.
//
// Some replies never pass this director, such as those to a session that has ended or moved. Their entries leave with
// their generation. A call that is forgotten too early still ends at its deadline.
type openCalls struct {
	mu sync.Mutex
	// Guarded by mu.
	recent, older map[callKey]openCall
	count         uint64 // of all that were added
}

// callsPerGeneration is the size at which the recent calls become the older ones.
const callsPerGeneration = 1 << 14

// callKey identifies a call. Each caller uses a context only once at a time.
type callKey struct {
	caller  do.Channel
	context uint32
}

// openCall is a call that a member has to answer.
type openCall struct {
	caller   do.Channel
	reply    wire.CallReply // without a code
	deadline int64          // unix nanoseconds; 0: none
	member   *Member
	order    uint64
}

// note sees each message that is routed, with its receivers.
func (c *openCalls) note(m *wire.Message, receivers []*Member) {
	if len(m.To) != 1 {
		return
	}

	switch b := m.Body.(type) {
	case *wire.Call:
		if m.To[0].Kind == do.KindUberDOG {
			c.give(b, receivers)
		}
	case *wire.Unserved:
		call, ok := b.Message.Body.(*wire.Call)
		if ok && m.To[0].Kind == do.KindAI { // a State passes it on to the next process
			c.give(call, receivers)
		} else if ok { // a State keeps it: see wire.LinkLost.Ends
			c.forget(callKey{call.Caller, call.Context})
		}
	case *wire.CallReply:
		if b.DO.IsWellKnown() {
			c.forget(callKey{m.To[0], b.Context})
		}
	}
}

// give notes that the receiver of a call owes its answer from now on.
func (c *openCalls) give(b *wire.Call, receivers []*Member) {
	key := callKey{b.Caller, b.Context}
	if len(receivers) != 1 {
		c.forget(key)
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	if c.recent == nil || len(c.recent) >= callsPerGeneration {
		c.older = c.recent
		c.recent = map[callKey]openCall{}
	}

	c.count++
	delete(c.older, key)
	c.recent[key] = openCall{
		caller:   b.Caller,
		reply:    wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field},
		deadline: b.Deadline,
		member:   receivers[0],
		order:    c.count,
	}
}

func (c *openCalls) forget(key callKey) {
	c.mu.Lock()
	defer c.mu.Unlock()

	delete(c.recent, key)
	delete(c.older, key)
}

// take removes the calls of a member, and returns them in the order in which it got them.
func (c *openCalls) take(m *Member) (taken []openCall) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, generation := range []map[callKey]openCall{c.older, c.recent} {
		maps.DeleteFunc(generation, func(_ callKey, call openCall) bool {
			if call.member == m {
				taken = append(taken, call)
			}
			return call.member == m
		})
	}

	slices.SortFunc(taken, func(a, b openCall) int { return cmp.Compare(a.order, b.order) })
	return taken
}

// Abandoned returns the replies to the calls to UberDOGs that a member has not answered before it left. Their outcome
// is unknown. Calls whose deadline is before now, in unix nanoseconds, have failed already.
func (t *Table) Abandoned(m *Member, now int64) (replies []wire.Message) {
	for _, call := range t.calls.take(m) {
		if call.deadline != 0 && call.deadline < now {
			continue
		}

		reply := call.reply
		reply.Code = wire.CodeUnknown
		reply.Text = "the process that had the call has ended"
		replies = append(replies, wire.Message{
			To: []do.Channel{call.caller}, From: do.Control(do.RoleDirector), Body: &reply,
		})
	}
	return replies
}

// failCalls answers the calls that a dead peer had. A peer that says goodbye has done that itself, and may have passed
// some of them on. Called under the director's mu, which routing may need, too.
func (n *Node) failCalls(p *peer) {
	d := n.director
	replies := d.table.Abandoned(p.member, d.Now().UnixNano())
	if len(replies) == 0 || n.err != nil {
		return
	}

	n.work.Go(func() {
		sent := d.route(nil, replies)
		d.gone.merge(&sent.count)
	})
}
