package clientagent

import (
	"runtime"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/wire"
)

const (
	// inputAtOnce is the number of inputs per second and two cores up to which each is handled as soon as it comes.
	inputAtOnce = 4_000
	// inputRest is how long input is gathered above that. Agent, State and game then wake up once for many inputs.
	inputRest = 2 * time.Millisecond
)

// inputPace decides whether input is gathered.
type inputPace struct {
	began  time.Time // of the current window
	inputs int       // in it
	rest   time.Duration
}

// after counts inputs that were just taken, and returns how long to wait before the next ones.
func (p *inputPace) after(inputs int, now time.Time) time.Duration {
	p.inputs += inputs
	if passed := now.Sub(p.began); passed >= paceWindow {
		if p.rest = 0; float64(p.inputs)/passed.Seconds() > inputAtOnce*max(1, float64(runtime.GOMAXPROCS(0))/2) {
			p.rest = inputRest
		}
		p.began, p.inputs = now, 0
	}
	return p.rest
}

// polledInputs is what one Poll has read.
type polledInputs struct {
	bodies []wire.Body
	at     time.Time
	more   bool // other connections can be read already
}

// polling reads the connections that need no goroutine of their own.
type polling struct {
	poller *link.Poller // nil until the first WebSocket
	inputs chan polledInputs

	// Owned by poll.
	bodies []wire.Body
	frames []wire.SessionFrames // memory for bodies, which is never used again
}

// poll passes what the poller reads to the agent, until the poller is closed. It goes on after the agent's loop, which lets clients close
// their connections.
func (a *Agent) poll() {
	q := &a.polling
	for pace := (inputPace{}); ; {
		more, err := q.poller.Poll()
		if err != nil {
			return
		}
		in := polledInputs{q.bodies, time.Now(), more}
		if len(in.bodies) == 0 {
			continue
		}
		q.bodies = q.bodies[len(q.bodies):]
		select {
		case q.inputs <- in:
		case <-a.ended:
		}
		if rest := pace.after(len(in.bodies), in.at); !more {
			time.Sleep(rest)
		}
	}
}

// pollSlab is how many inputs share an allocation.
const pollSlab = 256

func (q *polling) add(b wire.Body) {
	if len(q.bodies) == cap(q.bodies) {
		q.bodies = append(make([]wire.Body, 0, len(q.bodies)+pollSlab), q.bodies...)
	}
	q.bodies = append(q.bodies, b)
}

func (q *polling) addFrames(session do.ID, frames []byte) {
	if len(q.frames) == cap(q.frames) {
		q.frames = make([]wire.SessionFrames, 0, pollSlab)
	}
	q.frames = append(q.frames, wire.SessionFrames{Session: session, Bytes: frames})
	q.add(&q.frames[len(q.frames)-1])
}

// polls reports whether there is a poller for a connection, and starts that if necessary.
func (a *Agent) polls(c link.Conn) bool {
	if link.Carrier(c) != "websocket" {
		return false
	}
	if a.polling.poller == nil {
		var err error
		if a.polling.poller, err = link.NewPoller(); err != nil {
			return false
		}
		a.wg.Go(a.poll)
	}
	return true
}

// startReading has the stream of a connection read.
func (p *peer) startReading() {
	if !p.a.polls(p.conn) {
		p.a.wg.Go(p.read)
		return
	}
	ready := make(chan *link.Polled, 1) // the poller may read before Add returns
	var polled *link.Polled
	x := p.a.polling.poller.Add(p.conn, p.a.cfg.maxFrame(), func(frames []byte, err error) {
		if polled == nil {
			polled = <-ready
		}
		p.takePolled(polled, frames, err)
	})
	if ready <- x; x == nil {
		p.a.wg.Go(p.read)
	}
}

// takePolled is one round of read, on the poller's goroutine. That cannot wait for credit, so what it has read is passed on.
func (p *peer) takePolled(polled *link.Polled, frames []byte, err error) {
	q := &p.a.polling
	if len(frames) > 0 {
		p.framed = true
		p.pingPage(frames)
	} else if err == nil {
		frames = p.partFrames()
	}
	if len(frames) > 0 {
		q.addFrames(p.id, frames)
	}
	if err != nil {
		q.add(p.closedBy(err))
		close(p.reads)
		return
	}
	if p.held() && !p.paused.Swap(true) {
		polled.Pause()
		p.a.wg.Go(func() {
			p.awaitCredit(true)
			polled.Resume()
			p.paused.Store(false)
		})
	}
}

// takePolled handles what the poller has read.
func (a *Agent) takePolled(in polledInputs) {
	waited := time.Since(in.at)
	for _, b := range in.bodies {
		a.latency.Observe(waited)
		a.step(wire.Message{Body: b})
	}
}
