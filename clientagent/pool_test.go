package clientagent

import (
	"context"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// pooled is a world whose clients connect to an agent with several workers.
type pooled struct {
	world
	pool *Pool
}

// withPool adds an agent to a world, as if it were in a daemon of its own. change may be nil.
func withPool(base *world, workers int, change func(*AgentConfig)) *pooled {
	t := base.t
	l, err := transport.Listen(transport.ListenConfig{
		Addr: "127.0.0.1:0", TLS: transport.Serving(base.cert), Web: &transport.WebConfig{Plain: true},
	})
	require.NoError(t, err)

	daemon := base.agent.newSessionID()
	configs := make([]AgentConfig, workers)
	for i := range configs {
		configs[i] = AgentConfig{
			Config: Config{
				Instance: base.agent.newSessionID(), Interests: InterestAny, Daemon: daemon, Address: l.Addr().String(),
			},
			Director: base.agent.cfg.Director, Listener: l,
		}
		if change != nil {
			change(&configs[i])
		}
	}
	pool, err := NewPool(configs)
	require.NoError(t, err)

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, a := range pool.Workers() {
		running.Go(func() {
			if err := a.Run(ctx); err != nil {
				assert.ErrorIs(t, err, messagedirector.ErrLeft)
			}
		})
	}
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})

	w := &pooled{*base, pool}
	w.agent, w.stop = pool.Workers()[0], cancel
	w.awaitAll(func(*State) bool { return true }) // all have subscribed
	record := &wire.SchemaRecord{Version: 1, Text: w.schema.Text(), Partitions: 4}
	w.ai.Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleClientAgent)}, Body: record}})
	require.Eventually(t, pool.Ready, time.Minute, time.Millisecond)
	return w
}

func (w *pooled) awaitAll(is func(*State) bool) {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	for _, a := range w.pool.Workers() {
		require.NoError(w.t, a.await(ctx, func() bool { return is(a.state) }))
	}
}

// regular is a player that can come back to its session.
type regular struct {
	*player
	token []byte
}

func (w *pooled) connect() *player {
	conn := w.dial()
	require.NoError(w.t, conn.(transport.Stream).SetReadDeadline(time.Now().Add(time.Minute)))
	return &player{w: &w.world, conn: conn, r: transport.NewReader(conn, wire.MaxFrame)}
}

// regulars connects n players, who watch the street.
func (w *pooled) regulars(n int) (all []*regular) {
	for range n {
		p, hello := w.connect(), w.hello()
		hello.Reads = comesBack | wire.ReadsHeirs
		w.write(p.conn, hello)
		p.session = wait[*wire.ClientWelcome](p).Session
		all = append(all, &regular{p, wait[*wire.ClientToken](p).Token})

		w.say(do.Session(p.session), &wire.SetState{Context: 1, State: wire.StateEstablished})
		w.write(p.conn, &wire.ClientAddInterest{Context: 1, Handle: 1, Parent: w.street, Zones: []do.Zone{20}})
		wait[*wire.ClientInterestDone](p)
	}
	return all
}

// redial asks an agent for the player's session, in two pieces.
func (r *regular) redial(w *pooled) {
	p := w.connect()
	p.session, r.player = r.session, p

	frame := wire.AppendFrame(nil, &wire.ClientReturn{Session: r.session, Token: r.token})
	for _, piece := range [][]byte{frame[:9], frame[9:]} {
		_, err := p.conn.Write(piece)
		require.NoError(w.t, err)
	}
}

// allPlay checks that the players are heard, and see an update.
func allPlay(all []*regular) {
	for _, p := range all {
		p.w.write(p.conn, &wire.ClientPing{})
		wait[*wire.ClientPong](p.player)
	}
	all[0].unharmed(42)
	for _, p := range all[1:] {
		wait[*wire.ClientUpdate](p.player)
	}
}

// onEachCarrier runs a test in a world for each kind of connection.
func onEachCarrier(t *testing.T, test func(t *testing.T, base *world)) {
	carriers(t, func(t *testing.T, web bool) {
		base := newWorld(t, nil)
		base.web = web
		test(t, base)
	})
}

func TestClientsReturnToTheirWorkers(t *testing.T) {
	onEachCarrier(t, func(t *testing.T, base *world) {
		w := withPool(base, 3, func(c *AgentConfig) { c.Daemon, c.Address = do.ID{}, "" })
		all := w.regulars(9)
		w.awaitAll(func(s *State) bool { return len(s.sessions.order) == 3 })

		for _, p := range all {
			require.NoError(t, p.conn.Close(0, ""))
			p.redial(w)
			wait[*wire.ClientReturned](p.player)
		}
		allPlay(all)
		w.awaitAll(func(s *State) bool { return len(s.sessions.order) == 3 })
		require.Eventually(t, func() bool { return w.pool.Stats().Returns == 9 }, time.Minute, time.Millisecond)

		w.stop()
		for _, p := range all {
			require.Equal(t, wire.ReasonShutdown, wait[*wire.ClientEject](p.player).Reason)
		}
	})
}

func TestDatagramsFollowAConnectionToItsWorker(t *testing.T) {
	w := withPool(newWorld(t, nil), 3, nil)
	for _, p := range w.regulars(3) {
		p.redial(w)
		wait[*wire.ClientReturned](p.player)

		require.NoError(t, p.conn.SendDatagram(wire.AppendFrame(nil, &wire.ClientDisconnect{})))
		require.Contains(t, wait[*wire.ClientEject](p.player).Text, "in a datagram")
		w.regulars(1) // otherwise this worker would get the next connection anyway
	}
}

// moveAll is Move without the departure from channels, which needs a bus.
func moveAll(t *testing.T, a *Agent, to *Pool) {
	order := &wire.MoveSessions{To: do.ControlOf(do.RoleClientAgent, to.ID()), Addr: to.Addr().String(), Most: 3}
	for {
		chosen := 0
		a.carryOut(func() {
			a.step(wire.Message{Body: order})
			chosen = len(a.state.moving.chosen)
		})
		if chosen == 0 {
			return
		}
		require.NoError(t, a.handOver(t.Context()))
	}
}

func TestSessionsMoveBetweenAgentsWithDifferentWorkers(t *testing.T) {
	onEachCarrier(t, func(t *testing.T, base *world) {
		from := withPool(base, 3, nil)
		all := from.regulars(12)

		for _, workers := range []int{2, 1, 3} {
			to := withPool(base, workers, nil)
			from.awaitAll(func(s *State) bool { return len(s.wills.heirs) == workers })
			for _, a := range from.pool.Workers() {
				moveAll(t, a, to.pool)
			}

			for _, p := range all {
				require.Equal(t, to.pool.Addr().String(), wait[*wire.ClientMoving](p.player).To)
				require.NoError(t, p.conn.Close(0, ""))
				p.redial(to)
				p.token = wait[*wire.ClientReturned](p.player).Token
			}
			from.stop()
			from = to
		}

		from.awaitAll(func(s *State) bool {
			for _, t := range s.sessions.order {
				if t.arriving {
					return false
				}
			}
			return true
		})
		allPlay(all)
	})
}

func TestWorkersAdoptTheSessionsOfADeadAgent(t *testing.T) {
	onEachCarrier(t, func(t *testing.T, base *world) {
		dying, heir := withPool(base, 2, nil), withPool(base, 3, nil)
		dying.awaitAll(func(s *State) bool { return len(s.wills.heirs) == 3 })
		all := dying.regulars(12)

		for _, a := range dying.pool.Workers() {
			a.Abandon()
		}
		for _, p := range all {
			p.redial(heir)
			wait[*wire.ClientAdopted](p.player)
		}
		allPlay(all)
		require.Eventually(t, func() bool { return heir.pool.Stats().Adopted == 12 }, time.Minute, time.Millisecond)
	})
}

// A will that named three workers of one daemon would be lost with that daemon.
func TestHeirsAreWorkersOfDifferentAgents(t *testing.T) {
	var w wills
	for daemon := range uint64(heirsMost) {
		for worker := range uint8(4) {
			offer := wire.OfferHeir{Daemon: do.WellKnown(1 + daemon), Address: "proxy:1", Worker: worker, Workers: 4}
			id := do.WellKnown(10*daemon + uint64(worker))
			w.heirs = append(w.heirs, heir{offer, do.ControlOf(do.RoleClientAgent, id)})
		}
	}

	for n := range uint64(20) {
		session, daemons := do.NewID(0, 1, n), map[do.ID]do.Channel{}
		for _, h := range w.heirsOf(session) {
			daemons[h.Daemon] = h.channel
		}
		require.Len(t, daemons, heirsMost)
		for _, h := range w.heirs {
			require.Equal(t, daemons[h.Daemon], w.workerFor(h.channel, session))
		}
	}
}

func TestWorkersShareTheLimitOfSessions(t *testing.T) {
	w := withPool(newWorld(t, nil), 3, func(c *AgentConfig) { c.MaxSessions = 7 })
	w.web = true // such a connection is accepted before its first frame

	var all []*player
	for range 9 {
		all = append(all, w.connect())
	}
	w.awaitAll(func(s *State) bool { return len(s.sessions.order) == 3 })

	for _, p := range all[2:] { // the last worker has more of these than its share
		w.write(p.conn, w.hello())
		wait[*wire.ClientWelcome](p)
	}
	w.write(all[0].conn, w.hello())
	require.Equal(t, "this agent is full: the limit is 7 sessions", wait[*wire.ClientEject](all[0]).Text)
}

func TestWorkersShareTheLimitPerAddress(t *testing.T) {
	w := withPool(newWorld(t, nil), 3, nil)
	w.web = true
	w.pool.SetPerAddress(4)

	for _, p := range w.regulars(3) { // a connection that changes its worker counts once
		old := p.conn
		p.redial(w)
		wait[*wire.ClientReturned](p.player)
		ejected(t, old)
	}
	w.regulars(1)
	require.Equal(t, wire.ReasonFull, ejected(t, w.connect().conn))
}

func TestWorkersRefuseBadFirstFrames(t *testing.T) {
	token := make([]byte, wire.TokenSize)
	unknown := wire.AppendFrame(nil, &wire.ClientReturn{Session: do.NewID(0, 1, 2), Token: token})
	huge := append([]byte{0x93, 0x79, 0x00, 0xdd, 0xff, 0xff, 0xff, 0xff}, make([]byte, 80_000)...)

	onEachCarrier(t, func(t *testing.T, base *world) {
		patient := withPool(base, 3, nil)
		hasty := withPool(base, 3, func(c *AgentConfig) { c.HelloTimeout = 100 * time.Millisecond })
		for _, c := range []struct {
			at     *pooled
			first  []byte
			reason wire.Reason
		}{
			{patient, []byte("GET / HTTP/1.1\r\n\r\n"), wire.ReasonTruncated},
			{patient, huge, wire.ReasonOversized},
			{patient, wire.AppendFrame(nil, &wire.ClientPing{}), wire.ReasonNoHello},
			{patient, unknown, wire.ReasonNoSession},
			{hasty, unknown[:9], wire.ReasonHeartbeat},
		} {
			conn := c.at.connect().conn
			_, _ = conn.Write(c.first) // the agent may close the connection meanwhile
			require.Equal(t, c.reason, ejected(t, conn))
		}
	})
}

func TestPoolAddsUpEveryCounter(t *testing.T) {
	filled := func(n int) Stats {
		s := Stats{Left: Left{n, n}, Ejects: []Ejects{{wire.ReasonFull, uint64(n)}}, LastPanic: "last"}
		for _, v := range reflect.ValueOf(&s).Elem().Fields() {
			if v.CanInt() || v.CanUint() {
				v.Set(reflect.ValueOf(n).Convert(v.Type()))
			}
		}
		return s
	}

	pool := &Pool{workers: []*Agent{{}, {}}}
	for i, a := range pool.workers {
		a.stats.Store(new(filled(i + 1)))
		a.latency.Observe(time.Microsecond)
	}
	require.Equal(t, filled(3), pool.Stats())
	require.Equal(t, filled(1), pool.workers[0].Stats())

	buckets, sum := pool.Latency().Snapshot()
	require.EqualValues(t, 2, buckets[1].Count)
	require.Equal(t, 2*time.Microsecond, sum)
}

func TestAgentIsReachedAtAnyWorker(t *testing.T) {
	var pool Pool
	pool.noteReach(&Stats{}, &Stats{Unreachable: true})
	pool.noteReach(&Stats{}, &Stats{})
	require.True(t, pool.Stats().Unreachable, "an idle worker knows nothing")

	pool.noteReach(&Stats{}, &Stats{BytesIn: 1})
	pool.noteReach(&Stats{Unreachable: true}, &Stats{Unreachable: true})
	require.False(t, pool.Stats().Unreachable)
}
