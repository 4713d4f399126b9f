package stateserver

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/wire"
)

// uberdog is an UberDOG that a process with a role serves. Events and calls that arrive while no process serves it are kept.
type uberdog struct {
	role   *roleState
	served bool
	kept   []wire.Message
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
	for _, k := range d.kept {
		out.SendTo(m.From, rs.state.self, &wire.Unserved{UberDOG: b.UberDOG, Message: k})
	}
	d.kept, d.weight = nil, 0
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
	rs.state.note(b.UberDOG)
	d.kept = append(d.kept, b.Message)
	d.weight += new(wire.Scale).Weigh(b)
	if d.served && rs.again == 0 {
		rs.again = rs.state.now + passOnAfter
	}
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
			rs.state.note(id)
			for _, m := range d.kept {
				out.Send(m.To, m.From, m.Body)
			}
			d.kept, d.weight = nil, 0
		}
	}
}

// forget removes the UberDOGs of a role that no process has taken in time.
func (rs *roles) forget(x *roleState, out *wire.Outbox) {
	for _, id := range slices.SortedFunc(maps.Keys(rs.uberdogs), do.ID.Compare) {
		if d := rs.uberdogs[id]; d.role == x {
			rs.state.note(id)
			delete(rs.uberdogs, id)
			for i := range d.kept {
				rs.refuse(&d.kept[i], out)
			}
		}
	}
}
