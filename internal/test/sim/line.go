package sim

import (
	"bytes"
	"errors"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// line is one connection of a client: a stream in each direction, and datagrams.
type line struct {
	w         *world
	agent     *agent
	who       *player
	id        do.ID
	datagrams bool
	conn      *conn // the session that the client said hello for, or wants to return to

	up, down  way
	stalled   int64  // until when the client does not read
	unread    uint32 // bytes that the agent wrote and the client did not read
	rest      []byte // the beginning of a frame that the client has not got whole
	left      bool   // the client hears nothing of it any more
	closed    bool   // nor does the agent
	returning bool   // the client asked for its session, and the agent has not answered
	asks      bool   // the same, and the client has not read the answer
	from      int    // frames of the session that the client had read when it asked
}

// way is one direction of a line.
type way struct {
	last int64 // when what was written last arrives
	cut  bool  // nothing arrives any more
	torn bool  // not even the beginning of what was under way then
}

// arrives is the part of some bytes that arrives.
func (x *way) arrives(w *world, b []byte) []byte {
	switch {
	case !x.cut:
		return b
	case x.torn:
		return nil
	}
	x.torn = true
	return b[:w.rand.IntN(len(b)+1)]
}

// open connects a client with an agent.
func (c *player) open(a *agent) *line {
	w := c.w
	l := &line{w: w, agent: a, who: c, id: do.NewID(0, w.now/ms, w.rand.Uint64()), datagrams: w.chance(80)}
	w.name(l.id, c.name+".")
	a.lines[l.id] = l
	token := make([]byte, wire.TokenSize)
	for i := range token {
		token[i] = byte(w.rand.Uint32())
	}
	l.up.last = w.now + w.delay()
	w.at(l.up.last, func() {
		if !l.closed && !a.gone {
			a.step(wire.Message{Body: &wire.SessionOpened{Session: l.id, Remote: c.name, Local: a.name, Datagrams: l.datagrams, Token: token}})
		}
	})
	return l
}

// write carries what the agent wrote.
func (l *line) write(o *clientagent.Out) {
	if c := l.agent.conns[o.Of]; o.GoesOn && c != nil && c.line == l {
		c.away = true
	}
	l.w.leaks.search(l.conn, o.Stream)
	l.w.leaks.search(l.conn, o.Datagrams)
	if kind, _ := wire.PeekFrame(o.Stream); kind == wire.FrameClientAdopted {
		l.adopted()
	}
	if len(o.Stream) > 0 {
		l.conn.written.stream(l, o.Stream)
		l.deliver(bytes.Clone(o.Stream))
	}
	begin := 0
	for _, end := range o.Ends {
		l.datagram(bytes.Clone(o.Datagrams[begin:end]))
		begin = end
	}
	if !o.Close {
		return
	}
	if l.conn != nil && !o.GoesOn && !l.returning {
		l.conn.over = true
	}
	l.w.at(l.arrival(), func() {
		if !l.down.cut {
			l.end(errClosed)
		}
	})
}

// adopted ends the client of a session whose streams have died with their agent. Only towns play on after that.
func (l *line) adopted() {
	l.conn.over = true
	if l.who.line == l {
		l.who.quit()
	}
}

// arrival is when bytes that are written to the client now arrive, behind all earlier ones.
func (l *line) arrival() int64 {
	l.down.last = max(l.down.last, l.stalled, l.who.busy, l.w.now+l.w.delay())
	return l.down.last
}

// deliver carries bytes of the stream, in one or two pieces.
func (l *line) deliver(b []byte) {
	l.unread += uint32(len(b))
	if n := l.w.rand.IntN(len(b) + 1); n > 0 && n < len(b) && l.w.chance(20) {
		l.w.at(l.arrival(), func() { l.read(b[:n]) })
		l.w.at(l.arrival(), func() { l.read(b[n:]) })
		return
	}
	l.w.at(l.arrival(), func() { l.read(b) })
}

func (l *line) read(b []byte) {
	if b = l.down.arrives(l.w, b); len(b) == 0 {
		return
	}
	l.unread -= uint32(len(b))
	if l.left {
		return
	}
	l.w.steps++
	l.w.stamp(l.who.place)
	l.w.hash.Write(b)
	v := &l.conn.view
	v.touched = v.touched[:0]
	v.stream(l, b)
	l.who.run(func() {
		if err := l.who.client.Receive(b, false, l.w.now); errors.Is(err, fields.ErrOtherBase) || err != nil && l.who.client.Err() == nil {
			l.w.problem("%s cannot read: %v", l.who.name, err)
		}
		l.look()
	})
	l.who.afterInput()
}

// lossy is how many datagrams in a hundred are lost.
const lossy = 20

// datagram carries one, perhaps.
func (l *line) datagram(b []byte) {
	if !l.w.opts.Calm && l.w.chance(lossy) {
		l.w.count.DatagramsLost++
		return
	}
	l.w.at(max(l.stalled, l.who.busy, l.w.now+2*l.w.delay()), func() {
		if l.left || l.down.cut {
			return
		}
		l.w.steps++
		l.w.hash.Write(b)
		l.w.frames("datagram", l.agent.name, l.who.name, b)
		l.conn.view.datagram(b)
		l.who.run(func() {
			_ = l.who.client.Receive(b, true, l.w.now)
			l.look()
		})
	})
}

// look checks the objects of the last frames as the client has them.
func (l *line) look() {
	for _, id := range l.conn.view.touched {
		l.who.sees(id)
	}
}

// send carries what the client wrote: frames of its stream, and datagrams that may be lost.
func (l *line) send(stream []byte, datagrams [][]byte) {
	if l.left {
		return
	}
	if len(stream) > 0 {
		if l.conn == nil {
			l.greet(stream)
		}
		l.conn.view.asked(stream)
		l.up.last = max(l.up.last, l.w.now+l.w.delay())
		l.w.at(l.up.last, func() { l.post(l.up.arrives(l.w, stream), false) })
	}
	for _, d := range datagrams {
		for _, f := range framesOf(d) {
			if set, ok := f.(*wire.ClientSetLatest); ok {
				l.conn.view.writes(set.Ref, fields.MapOf(fields.Pair{Number: set.Field, Value: set.Value}))
			}
		}
		if !l.w.opts.Calm && l.w.chance(lossy) {
			l.w.count.DatagramsLost++
			continue
		}
		l.w.after(2*l.w.delay(), func() {
			if !l.up.cut {
				l.post(d, true)
			}
		})
	}
}

// greet notes for which session the line is, by the client's first frame.
func (l *line) greet(b []byte) {
	if kind, _ := wire.PeekFrame(b); kind != wire.FrameClientReturn {
		l.conn = l.who.begin(l)
		return
	}
	l.conn = l.who.conn
	l.returning, l.asks, l.from = true, true, l.conn.view.read
	l.w.count.ReturnsTried++
}

// post gives the agent what the client sent, in whole frames.
func (l *line) post(b []byte, datagram bool) {
	if l.up.cut {
		b = whole(b)
	}
	if l.closed || l.agent.gone || len(b) == 0 {
		return
	}
	l.w.steps++
	l.w.stamp(l.agent.index)
	l.w.hash.Write(b)
	if datagram {
		l.w.frames("datagram", l.who.name, l.agent.name, b)
	}
	l.agent.step(wire.Message{Body: &wire.SessionFrames{Session: l.id, Datagram: datagram, Bytes: b}})
}

// whole is b without the frame at its end that is not whole.
func whole(b []byte) []byte {
	end := 0
	for end < len(b) {
		n, err := fields.Skip(b[end:])
		if err != nil {
			break
		}
		end += n
	}
	return b[:end]
}

var (
	// errClosed is how connections end.
	errClosed = errors.New("sim: the connection is closed")
	// errSilent is why a client gave up a connection that did not end.
	errSilent = errors.New("sim: the agent does not answer")
)

// end ends the line on both sides.
func (l *line) end(err error) {
	l.close(l.w.delay(), false)
	l.lose(err)
}

// lose tells the client that the line has ended.
func (l *line) lose(err error) {
	if l.left {
		return
	}
	l.left = true
	l.w.record("loses its connection", l.who.name, "", wire.Message{})
	l.who.lost(err)
}

// close tells the agent after a while that the line has ended.
func (l *line) close(after int64, goodbye bool) {
	l.w.after(after, func() {
		if l.closed {
			return
		}
		l.closed = true
		if !l.agent.gone {
			l.agent.step(wire.Message{Body: &wire.SessionClosed{Session: l.id, Reason: errClosed.Error(), Goodbye: goodbye}})
		}
		delete(l.agent.lines, l.id)
	})
}

// breakDown cuts the line in one direction or both, in the middle of what is under way. Each side hears of it soon, or late.
func (l *line) breakDown() {
	if l.left || l.up.cut || l.down.cut {
		return
	}
	l.w.count.LinesBroken++
	l.w.record("has a connection that breaks", l.who.name, "", wire.Message{})
	n := l.w.rand.IntN(4)
	l.up.cut, l.down.cut = n != 0, n != 1
	l.w.after(l.w.soonOrLate(), func() { l.lose(errClosed) })
	l.close(l.w.soonOrLate(), false)
}

// soonOrLate draws when somebody hears that a line broke.
func (w *world) soonOrLate() int64 {
	if w.chance(50) {
		return w.within(100 * ms)
	}
	return w.within(4 * second)
}

// breakLine lets the connection of a client break now and then.
func (w *world) breakLine() {
	if c := pick(w, w.clients); w.playing && c.line != nil {
		c.line.breakDown()
	}
}

// stayConnected lets a client dial again while it needs another connection: soon mostly, and too late now and then.
func (c *player) stayConnected() {
	if c.client == nil || c.dialling || !c.client.Away() && !c.client.Doubtful() {
		return
	}
	wait := 400 * ms
	if c.w.playing && c.w.chance(15) {
		wait = 4 * second
	}
	c.dialling = true
	client := c.client
	c.w.after(c.w.within(wait), func() {
		if c.client == client {
			c.dialling = false
			c.dialAgain()
		}
	})
}

// dialAgain gives the client another connection, if it still needs one. The old one may be there, too.
func (c *player) dialAgain() {
	a := c.w.agents[c.line.agent.place]
	for _, other := range c.w.agents {
		if c.client.Returns() && c.client.ReturnTo() == addr(other.place) {
			a = other
		}
	}
	if c.client.Elsewhere() || c.w.playing && c.w.chance(10) {
		a = pick(c.w, c.w.agents) // which may not have the session
	}
	switch {
	case !c.client.Away() && !c.client.Doubtful(), a.gone:
		return
	case !c.w.playing && !c.client.Ready(), c.conn.attacked:
		c.quit() // nobody may be there to let it in, or its session is unlike what it knows of it
		return
	}
	if old := c.line; !old.left {
		c.w.count.LinesBeside++
		old.left = true
		old.close(c.w.soonOrLate(), false)
	}
	c.run(func() {
		c.client.Lost(errSilent, c.w.now)
		if c.client.Err() == nil {
			c.line = c.open(a)
			c.client.Connected(c.line.datagrams, c.w.now)
		}
	})
	c.afterInput()
	if l := c.line; l != nil && c.w.playing && !c.w.opts.Calm && c.w.chance(15) {
		c.w.after(c.w.within(10*ms), l.breakDown) // the answer may be lost
	}
}
