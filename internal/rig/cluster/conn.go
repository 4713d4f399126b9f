package cluster

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// End is a client's end of its connection.
type End interface {
	// Receive takes in what the agent wrote: whole frames on the stream, and datagrams.
	Receive(stream []byte, datagrams [][]byte)
	// Output is what the client wants to send.
	Output() (stream []byte, datagrams [][]byte)
	// Ended tells that the agent ended the connection. Nothing comes after it.
	Ended(reason wire.Reason, text string)
}

// Conn is a client's connection to the agent.
type Conn struct {
	Name    string
	Session do.ID
	end     End
}

// Connect opens a connection.
func (c *Cluster) Connect(name string, session do.ID, end End) *Conn {
	x := &Conn{Name: name, Session: session, end: end}
	c.conns = append(c.conns, x)
	c.toAgent(&wire.SessionOpened{Session: session, Remote: name, Local: c.agent.Name, Datagrams: true})
	return x
}

// Cut ends a connection without a word to the client.
func (c *Cluster) Cut(x *Conn, why string) {
	if c.drop(x) {
		c.toAgent(&wire.SessionClosed{Session: x.Session, Reason: why})
	}
}

// drop forgets a connection; false: it was known no more.
func (c *Cluster) drop(x *Conn) bool {
	before := len(c.conns)
	c.conns = slices.DeleteFunc(c.conns, func(y *Conn) bool { return y == x })
	return len(c.conns) < before
}

// toAgent gives the agent what its shell would.
func (c *Cluster) toAgent(b wire.Body) { c.Route(c.agent, c.agent.step(wire.Message{Body: b})) }

// flush takes the agent's output, with that of a beat if one is due.
func (c *Cluster) flush(deliver func(*clientagent.Out)) {
	if c.cfg.Beats && c.state.Ticked() {
		c.state.FlushPart(&wire.Flush{Ticked: true}, deliver)
	}
	c.state.Flush(deliver)
}

// carry takes bytes from the agent to clients and back, and reports whether there were any.
func (c *Cluster) carry() (any bool) {
	c.flush(func(o *clientagent.Out) {
		any = true
		i := slices.IndexFunc(c.conns, func(x *Conn) bool { return x.Session == o.Session })
		if i < 0 {
			return
		}
		x := c.conns[i]
		datagrams := make([][]byte, len(o.Ends))
		for i, begin := 0, 0; i < len(o.Ends); i++ {
			datagrams[i] = bytes.Clone(o.Datagrams[begin:o.Ends[i]])
			begin = o.Ends[i]
		}
		c.see(x, true, o.Stream, datagrams)
		x.end.Receive(bytes.Clone(o.Stream), datagrams)
		if o.Close && c.drop(x) {
			x.end.Ended(o.Reason, o.Text)
		}
	})
	for _, b := range c.state.Backlogged() {
		c.toAgent(&wire.SessionDrained{Session: b.Session})
	}
	for _, x := range slices.Clone(c.conns) {
		stream, datagrams := x.end.Output()
		c.see(x, false, stream, datagrams)
		if len(stream) > 0 {
			any = true
			c.toAgent(&wire.SessionFrames{Session: x.Session, Bytes: stream})
		}
		for _, d := range datagrams {
			any = true
			c.toAgent(&wire.SessionFrames{Session: x.Session, Datagram: true, Bytes: d})
		}
	}
	return any
}

func (c *Cluster) see(x *Conn, toClient bool, stream []byte, datagrams [][]byte) {
	if c.cfg.Carried == nil {
		return
	}
	if len(stream) > 0 {
		c.cfg.Carried(x, toClient, false, stream)
	}
	for _, d := range datagrams {
		c.cfg.Carried(x, toClient, true, d)
	}
}
