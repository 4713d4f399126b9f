package clientagent

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// Pool, for otpd's own packages, is one agent as players and operators see it: one listener, and one set of limits and
// counters. Its workers share the sessions, so that it can use several cores. Each is an Agent with a State of its own,
// and is a separate agent to the rest of the cluster. A Pool is safe for concurrent use.
type Pool struct {
	workers []*Agent // read-only after NewPool

	placing     sync.Mutex  // held while a new connection gets its worker, so that the next one sees the new load
	unreachable atomic.Bool // Stats.Unreachable
}

// NewPool, for otpd's own packages, returns an agent with a worker for each configuration. These must be equal except
// for Instance and the hooks; NewPool sets Worker and Workers. The caller runs all workers, and the last one that ends
// closes the listener.
func NewPool(configs []AgentConfig) (*Pool, error) {
	if len(configs) == 0 {
		return nil, errors.New("clientagent: config: no workers")
	}

	p := new(Pool)
	for i, cfg := range configs {
		cfg.Worker, cfg.Workers = i, len(configs)
		a, err := NewAgent(cfg)
		if err != nil {
			return nil, err
		}
		p.workers = append(p.workers, a)
	}

	first := p.workers[0]
	listener := &sharedListener{Listener: first.cfg.Listener}
	listener.users.Store(int32(len(configs)))
	for _, a := range p.workers {
		a.pool = p
		a.perAddr = first.perAddr
		a.cfg.Listener = listener
	}
	return p, nil
}

// Workers returns the workers. The caller must not change the slice.
func (p *Pool) Workers() []*Agent { return p.workers }

// ID is the agent's name in the cluster. Sessions that are moved to it reach the workers that they belong to.
func (p *Pool) ID() do.ID { return p.workers[0].ID() }

// Addr returns the address at which clients reach the agent.
func (p *Pool) Addr() net.Addr { return p.workers[0].Addr() }

// SetPerAddress changes AgentConfig.PerAddress for new connections.
func (p *Pool) SetPerAddress(n int) { p.workers[0].SetPerAddress(n) }

// Ready reports whether all workers serve clients.
func (p *Pool) Ready() bool {
	return !slices.ContainsFunc(p.workers, func(a *Agent) bool { return !a.Ready() })
}

// Schema returns the newest schema that a worker has, or nil if none is ready.
func (p *Pool) Schema() *do.Schema {
	newest := slices.MaxFunc(p.workers, func(a, b *Agent) int {
		return cmp.Compare(a.schemaVersion.Load(), b.schemaVersion.Load())
	})
	return newest.Schema()
}

// publishSchema makes the State's schema visible to other goroutines.
func (a *Agent) publishSchema() {
	if s := &a.state.schema; s.current != a.Schema() {
		a.schema.Store(s.current)
		a.schemaVersion.Store(s.record.Version)
	}
}

// sharedListener stays open until all workers have closed it. Closing ends all connections, and other workers may still
// be writing their last frames.
type sharedListener struct {
	transport.Listener
	users atomic.Int32
}

// Close implements transport.Listener.
func (l *sharedListener) Close() error {
	if l.users.Add(-1) > 0 {
		return nil
	}
	return l.Listener.Close()
}

// sharesPort reports whether the agent is one of several workers.
func (a *Agent) sharesPort() bool { return a.pool != nil && len(a.pool.workers) > 1 }

// fullLoad is added to the load of a worker that is full, so that it is chosen last.
const fullLoad = 1 << 32

// publishLoad tells the pool how many sessions the worker has.
func (a *Agent) publishLoad() {
	if !a.sharesPort() {
		return
	}

	load := int64(len(a.state.sessions.order))
	if a.state.full() {
		load += fullLoad
	}
	a.load.Store(load)
}

// leastLoaded returns the worker for a new session.
func (p *Pool) leastLoaded() *Agent {
	return slices.MinFunc(p.workers, func(a, b *Agent) int { return cmp.Compare(a.load.Load(), b.load.Load()) })
}

// place gives a new connection to the worker with the fewest sessions. That applies limits and timeouts at once,
// although only the first frame shows whether the connection stays there.
func (p *Pool) place(conn transport.Conn) {
	p.placing.Lock()
	defer p.placing.Unlock()
	p.leastLoaded().admit(conn, nil)
}

// admit opens a connection at this worker. stream is nil unless another worker has read the first frame.
func (a *Agent) admit(conn transport.Conn, stream io.Reader) {
	p := newPeer(a, conn, a.newSessionID())
	p.stream = stream
	p.direct = writesDirectly(conn, a.cfg.Workers)

	running := a.carryOut(func() {
		a.open(p)
		a.publishLoad()
	})
	if !running {
		p.closed()
		_ = conn.Close(wire.ReasonShutdown, "shutting down")
	}
}

// newSessionID returns a random id that belongs to this worker.
func (a *Agent) newSessionID() do.ID {
	for {
		id := do.NewID(0, time.Now().UnixMilli(), rand.Uint64())
		if workerOf(id, a.cfg.Workers) == a.cfg.Worker {
			return id
		}
	}
}

// findWorker reads the first frame of a connection and puts it back. Then the right worker begins to read the stream.
func (p *peer) findWorker() {
	var read bytes.Buffer
	frames, _ := transport.NewReader(io.TeeReader(p.conn, &read), p.a.cfg.maxFrame()).Next() // an error will come again
	p.stream = transport.Unread(p.conn, read.Bytes())

	a, open := p.a, false
	to := a.workerAfter(frames)
	a.carryOut(func() {
		open = a.peers[p.id] == p && !p.writes
		switch {
		case open && to == a:
			p.startReading()
		case open:
			a.disown(p)
		}
	})

	switch {
	case !open: // it was ejected, and its writer waits for the client to close the connection
		p.read()
	case to != a:
		to.admit(p.conn, p.stream)
	}
}

// workerAfter returns the worker for a connection of this worker whose stream begins with these bytes.
func (a *Agent) workerAfter(frames []byte) *Agent {
	kind, _ := wire.PeekFrame(frames) // the State says what is wrong with a frame
	if kind == wire.FrameClientReturn {
		f, _, _ := wire.NextFrame(frames)
		if back, ok := f.(*wire.ClientReturn); ok {
			return a.pool.workers[workerOf(back.Session, a.cfg.Workers)]
		}
	}

	if a.load.Load() >= fullLoad {
		return a.pool.leastLoaded()
	}
	return a
}

// disown forgets a connection that has neither sent nor received a frame, and leaves it open.
func (a *Agent) disown(p *peer) {
	delete(a.peers, p.id)
	a.perAddr.Release(p.host)
	a.step(wire.Message{Body: &wire.SessionClosed{Session: p.id, Reason: "passed to another worker"}})
	p.closed() // ends the reader of datagrams
}
