package scenario

import (
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Core is a role's state machine.
type Core interface {
	Step(m wire.Message, out *wire.Outbox) error
}

// Net is a message director for tests. It delivers the messages between cores in the order in which they were sent, also if the
// senders are different. Messages without a receiver are only printed.
type Net struct {
	Print   func(wire.Message) // called with each message from a core before it is delivered; may be nil
	members []*Member
	cut     [][2]*Member // links that are cut
	queue   []wire.Message
	senders []*Member
}

// Member is a core on a Net.
type Member struct {
	Name     string
	core     Core
	channels map[do.Channel]int
	ranges   []do.Range
	holds    func(from *Member) bool // reports whether messages of a sender are delayed; nil if none are
	waiting  []wire.Message          // delayed messages
	Errors   []error                 // of its Steps
}

// Add adds a core. start may be nil.
func (n *Net) Add(name string, core Core, start func(*wire.Outbox)) *Member {
	m := &Member{Name: name, core: core, channels: make(map[do.Channel]int)}
	n.members = append(n.members, m)
	if start != nil {
		var out wire.Outbox
		start(&out)
		n.take(m, &out)
		n.run()
	}
	return m
}

// Send delivers a message from outside, and then everything that it causes.
func (n *Net) Send(m wire.Message) {
	n.put(m, nil)
	n.run()
}

// Give passes a message such as a Tick to every core, whatever its subscriptions are.
func (n *Net) Give(m wire.Message) {
	for _, to := range n.members {
		n.step(to, m)
	}
	n.run()
}

// Command runs a command about the links between members, and reports whether it is one:
//
//	hold state2 from=state1 / release state2 / cut state1 state2 / mend
func (n *Net) Command(cmd *Command) bool {
	m := n.Member(cmd.Word(0))
	from, some := cmd.Get("from")
	switch cmd.Name {
	case "hold":
		if some {
			n.HoldFrom(m, n.Member(from))
		} else {
			n.Hold(m)
		}
	case "release":
		n.Release(m)
	case "cut":
		n.Cut(m, n.Member(cmd.Word(1)))
	case "mend":
		n.Mend()
	default:
		return false
	}
	return true
}

// Hold delays all messages to a member until Release.
func (n *Net) Hold(to *Member) { to.holds = func(*Member) bool { return true } }

// HoldFrom delays the messages from one member to another, so that those of other senders overtake them: there is no order
// between different senders. Call Release first if messages are delayed already.
func (n *Net) HoldFrom(to, from *Member) { to.holds = func(m *Member) bool { return m == from } }

// Release delivers the delayed messages in order.
func (n *Net) Release(m *Member) {
	waiting := m.waiting
	m.holds, m.waiting = nil, nil
	for _, w := range waiting {
		n.step(m, w)
	}
	n.run()
}

// Cut cuts the link between two members. Messages between them are lost until Mend.
func (n *Net) Cut(a, b *Member) { n.cut = append(n.cut, [2]*Member{a, b}) }

// Mend restores all links that were cut and tells the members on both sides.
func (n *Net) Mend() {
	cut := n.cut
	n.cut = nil
	for _, l := range cut {
		n.step(l[0], wire.Message{Body: &wire.LinkLost{Hosts: l[1].ranges}})
		n.step(l[1], wire.Message{Body: &wire.LinkLost{Hosts: l[0].ranges}})
	}
	n.run()
}

// Remove removes a member without telling the others.
func (n *Net) Remove(m *Member) {
	n.members = slices.DeleteFunc(n.members, func(other *Member) bool { return other == m })
}

// Kill removes a member and tells all others that it is dead.
func (n *Net) Kill(m *Member) {
	n.Remove(m)
	alone := slices.SortedFunc(maps.Keys(m.channels), do.Channel.Compare)
	n.Give(wire.Message{Body: &wire.LinkLost{Dead: true, Hosts: m.ranges, Alone: alone}})
}

// loses reports whether the link between two members is cut.
func (n *Net) loses(from, to *Member) bool {
	return slices.Contains(n.cut, [2]*Member{from, to}) || slices.Contains(n.cut, [2]*Member{to, from})
}

// Member returns the member with this name, or nil.
func (n *Net) Member(name string) *Member {
	for _, m := range n.members {
		if m.Name == name {
			return m
		}
	}
	return nil
}

func (n *Net) put(m wire.Message, from *Member) {
	n.queue = append(n.queue, m)
	n.senders = append(n.senders, from)
}

func (n *Net) run() {
	for len(n.queue) > 0 {
		m, from := n.queue[0], n.senders[0]
		n.queue, n.senders = n.queue[1:], n.senders[1:]
		for _, to := range n.members {
			if to == from || n.loses(from, to) || !slices.ContainsFunc(m.To, to.hears) {
				continue
			}
			if to.holds != nil && to.holds(from) {
				to.waiting = append(to.waiting, m)
				continue
			}
			n.step(to, m)
		}
	}
}

func (n *Net) step(to *Member, m wire.Message) {
	var out wire.Outbox
	if err := to.core.Step(m, &out); err != nil {
		to.Errors = append(to.Errors, err)
	}
	n.take(to, &out)
}

// take sends the output of a core.
func (n *Net) take(from *Member, out *wire.Outbox) {
	for _, m := range out.Messages {
		if n.Print != nil {
			n.Print(m)
		}
		if len(m.To) == 1 && m.To[0] == do.Control(do.RoleDirector) {
			from.control(m)
			n.answerBarrier(m)
			continue
		}
		n.put(m, from)
	}
}

// answerBarrier answers a State that asks whether the agents have what it has sent.
func (n *Net) answerBarrier(m wire.Message) {
	b, ok := m.Body.(*wire.AddChannels)
	if ok && len(b.Channels) == 0 && m.From == do.ControlOf(do.RoleStateServer, m.From.ID) {
		n.put(wire.Message{To: []do.Channel{m.From}, From: m.To[0], Body: &wire.ChannelsAdded{Context: b.Context}}, nil)
	}
}

// control handles a message to the director itself.
func (m *Member) control(msg wire.Message) {
	switch b := msg.Body.(type) {
	case *wire.AddChannels:
		for _, c := range b.Channels {
			m.channels[c]++
		}
	case *wire.RemoveChannels:
		for _, c := range b.Channels {
			delete(m.channels, c)
		}
	case *wire.AddRanges:
		m.ranges = append(m.ranges, b.Ranges...)
	}
}

func (m *Member) hears(c do.Channel) bool {
	return m.channels[c] > 0 || slices.ContainsFunc(m.ranges, func(r do.Range) bool { return r.Contains(c) })
}

// Transcript collects printed lines.
type Transcript struct {
	Printer *wire.Printer
	lines   strings.Builder
}

// Add prints a message.
func (t *Transcript) Add(m wire.Message) { t.lines.WriteString(t.Printer.Message(m) + "\n") }

// Line adds a line of text.
func (t *Transcript) Line(s string) { t.lines.WriteString(s + "\n") }

// Take returns the lines since the last Take.
func (t *Transcript) Take() string {
	s := t.lines.String()
	t.lines.Reset()
	return s
}
