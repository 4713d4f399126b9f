package clientagent

import (
	"bytes"
	"context"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// bubble is a world in memory, whose time passes only while all goroutines wait. It has what the agent has recorded, traced and logged.
type bubble struct {
	*world

	mu       sync.Mutex
	inputs   []wire.Message
	received []wire.Message
	sent     [][]wire.Message
	classes  map[do.ID]*do.Class // of the objects that the observer has seen changed
	log      bytes.Buffer
}

// inBubble runs a test with an agent whose streams hold 4 KiB. change may be nil.
func inBubble(t *testing.T, change func(*AgentConfig), test func(t *testing.T, w *bubble)) {
	synctest.Test(t, func(t *testing.T) {
		w := &bubble{classes: map[do.ID]*do.Class{}}
		world := newWorld(t, func(c *AgentConfig) {
			c.Listener, c.Record, c.Observer = transport.NewMemory(transport.PipeConfig{Window: 4 << 10}), w.record, w
			c.Log = slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelDebug}))
			if change != nil {
				change(c)
			}
		})
		w.locked(func() { w.world = world })
		synctest.Wait()
		test(t, w)
	})
}

func (w *bubble) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *bubble) record(m wire.Message) { w.locked(func() { w.inputs = append(w.inputs, m) }) }

func (w *bubble) Received(m wire.Message) {
	w.locked(func() {
		w.received = append(w.received, m)
		if b, ok := m.Body.(*wire.SendFields); ok {
			w.classes[b.DO] = w.agent.ClassOf(b.DO)
		}
	})
}

func (w *bubble) Sent(all []wire.Message) {
	w.locked(func() { w.sent = append(w.sent, slices.Clone(all)) })
}

func (w *bubble) Write(b []byte) (n int, err error) {
	w.locked(func() { n, err = w.log.Write(b) })
	return n, err
}

// logged returns the log when the agent has nothing more to do.
func (w *bubble) logged() (text string) {
	synctest.Wait()
	w.locked(func() { text = w.log.String() })
	return text
}

// recording returns what the agent has recorded since the last call.
func (w *bubble) recording() (all []wire.Message) {
	synctest.Wait()
	w.locked(func() { all, w.inputs = w.inputs, nil })
	return all
}

func bodiesOfType[B wire.Body](messages []wire.Message) (all []B) {
	for _, m := range messages {
		if b, ok := m.Body.(B); ok {
			all = append(all, b)
		}
	}
	return all
}

// tell sends messages as the AI.
func (w *bubble) tell(to do.Channel, bodies ...wire.Body) {
	var all []wire.Message
	for _, b := range bodies {
		all = append(all, wire.Message{To: []do.Channel{to}, From: do.AI(do.WellKnown(5)), Body: b})
	}
	w.ai.Route(all)
	synctest.Wait()
}

// event returns an event of the UberDOG Auth with about n bytes. The agent does not check what the cluster sends.
func (w *bubble) event(n int) *wire.SendFields {
	told := w.schema.Class("Auth").FieldByName("Told").Number
	return &wire.SendFields{DO: do.WellKnown(4670), Fields: fields.MapOf(fields.Pair{Number: told, Value: fields.AppendString(nil, strings.Repeat("x", n))})}
}

// greet connects a client that reads these frames, and does not log in.
func (w *bubble) greet(reads wire.Reads) *player {
	p := &player{w: w.world, conn: w.dial()}
	p.r = transport.NewReader(p.conn, wire.MaxFrame)
	hello := w.hello()
	hello.Reads = reads
	w.write(p.conn, hello)
	p.session = wait[*wire.ClientWelcome](p).Session
	return p
}

func (w *bubble) describe(id do.ID) SessionInfo {
	synctest.Wait()
	all, err := w.agent.Sessions(w.t.Context(), id)
	require.NoError(w.t, err)
	require.Len(w.t, all, 1)
	return all[0]
}

// comesBack is what a client reads whose session outlives its connection.
const comesBack = wire.ReadsAll | wire.ReadsToken | wire.ReadsMoving

func inACluster(c *AgentConfig) { c.Daemon, c.Address = c.Instance, "192.0.2.1:7198" }

func TestIncompleteAgentIsRefused(t *testing.T) {
	d, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	l, named := transport.NewMemory(transport.PipeConfig{}), Config{Instance: do.NewID(0, 9, 9), Interests: InterestAny}
	for want, cfg := range map[string]AgentConfig{
		"clientagent: config: no director":    {Config: named, Listener: l},
		"clientagent: config: no listener":    {Config: named, Director: d},
		"clientagent: config: no instance id": {Director: d, Listener: l},
	} {
		_, err := NewAgent(cfg)
		require.EqualError(t, err, want)
	}
}

// A recording has every tick and every flush, so there must be no needless ones.
func TestRecordingStaysSmall(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := w.greet(0)
		time.Sleep(tickEvery + tickEvery/2)
		w.recording()
		for range 10 {
			w.write(p.conn, &wire.ClientPing{})
			wait[*wire.ClientPong](p)
			synctest.Wait()
		}
		busy := w.recording()
		require.LessOrEqual(t, len(bodiesOfType[*wire.Tick](busy)), 1, "no time has passed")
		require.Len(t, bodiesOfType[*wire.Flush](busy), 10)
		require.Empty(t, bodiesOfType[*wire.SessionDrained](busy), "a little backlog waits for the next tick")

		time.Sleep(10 * tickEvery)
		idle := w.recording()
		require.Len(t, bodiesOfType[*wire.Tick](idle), 10)
		require.Equal(t, []*wire.SessionDrained{{Session: p.session}}, bodiesOfType[*wire.SessionDrained](idle))
		require.Len(t, idle, 11)
	})
}

func TestObserverSeesWhatComesAndGoes(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := w.join()
		event, unknown := w.event(1), do.NewID(1, 7, 7)
		w.tell(do.Session(p.session), event, &wire.SendFields{DO: w.npc}, &wire.SendFields{DO: unknown})
		w.locked(func() {
			require.Contains(t, bodiesOfType[*wire.SendFields](w.received), event)
			require.Len(t, bodiesOfType[*wire.GetZonesObjects](slices.Concat(w.sent...)), 1)
			require.Equal(t, "Auth", w.classes[event.DO].Name())
			require.Equal(t, "Avatar", w.classes[w.npc].Name())
			require.Nil(t, w.classes[unknown])
		})
	})
}

// The log follows a session over its connections, under its first id.
func TestLogNamesTheSessionOfAClientThatCameBack(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := w.greet(comesBack)
		token := wait[*wire.ClientToken](p).Token
		require.NoError(t, p.conn.Close(0, ""))
		require.Contains(t, w.logged(), `msg="session without a connection" session=`+p.session.String())
		require.True(t, w.describe(p.session).Away)

		again := w.dial()
		w.write(again, &wire.ClientReturn{Session: p.session, Token: token, Frames: 2})
		require.Contains(t, w.logged(), `msg="client came back" session=`+p.session.String())

		w.tell(do.Session(p.session), &wire.GetLocation{})
		require.Contains(t, w.logged(), `msg=refused err="clientagent: GetLocation from `)

		w.tell(do.Session(p.session), &wire.Eject{Reason: wire.ReasonKicked, Text: "rude"})
		require.Contains(t, w.logged(), `msg="session ended" session=`+p.session.String()+" reason=154 text=rude")
		require.Equal(t, wire.ReasonKicked, ejected(t, again))
	})
}

func TestConnectionsFromOneAddressAreLimited(t *testing.T) {
	inBubble(t, func(c *AgentConfig) { c.PerAddress = 1 }, func(t *testing.T, w *bubble) {
		first := w.greet(0)
		require.Equal(t, wire.ReasonFull, ejected(t, w.dial()))
		require.Len(t, bodiesOfType[*wire.SessionOpened](w.recording()), 1)

		require.NoError(t, first.conn.Close(0, ""))
		synctest.Wait()
		w.greet(0)
	})
}

// A client that is ejected gets the grace period to read why. There is nothing to read for one that is dropped.
func TestStuckConnectionIsClosed(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		closed := func(p *player) bool {
			synctest.Wait()
			_, err := p.conn.Read(make([]byte, 1))
			return err != nil
		}
		dropped, kicked := w.greet(0), w.greet(0)
		w.tell(do.AllClients(), w.event(10<<10))
		w.tell(do.Session(dropped.session), &wire.Drop{})
		w.tell(do.Session(kicked.session), &wire.Eject{Reason: wire.ReasonKicked})
		time.Sleep(w.agent.grace - time.Millisecond)
		require.True(t, closed(dropped))
		require.False(t, closed(kicked))
		time.Sleep(time.Millisecond)
		require.True(t, closed(kicked))
		require.Equal(t, wire.ReasonKicked, ejected(t, kicked.conn))
	})
}

// Latest values wait behind a large backlog, so the State hears of its end with the next flush, and not with the next tick.
func TestBacklogFollowsWhatTheClientReads(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := w.greet(0)
		w.tell(do.AllClients(), w.event(2*drainedSoon))
		time.Sleep(tickEvery + tickEvery/2)
		require.Greater(t, w.describe(p.session).Backlog, 2*drainedSoon)

		wait[*wire.ClientUpdate](p)
		synctest.Wait()
		w.tell(do.AllClients(), w.event(1))
		require.Less(t, w.describe(p.session).Backlog, 100)
	})
}

func TestCountersArePublishedFourTimesASecond(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		w.greet(0)
		time.Sleep(time.Second / 4)
		synctest.Wait()
		require.Equal(t, 1, w.agent.Stats().Sessions)
	})
}

// The inputs of a busy agent have their effects before all of them are handled.
func TestMuchInputIsRoutedInParts(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		const inputs = most + 50
		p := w.greet(0)
		hint := &wire.ClientSet{Ref: wire.UberDOGRef(4670), Fields: fields.MapOf(fields.Pair{
			Number: w.schema.Class("Auth").FieldByName("Hint").Number, Value: fields.AppendString(nil, "hi"),
		})}
		busy := make(chan struct{})
		go func() { _ = w.agent.Inspect(t.Context(), func(*State) { <-busy }) }()
		for range inputs {
			synctest.Wait()
			w.write(p.conn, hint)
		}
		synctest.Wait()
		w.locked(func() { w.sent = nil })
		close(busy)
		synctest.Wait()
		w.locked(func() {
			require.Len(t, slices.Concat(w.sent...), inputs)
			require.Len(t, w.sent, 2)
		})
	})
}

func TestInputRestsWhileThereIsMuch(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // the limit grows with the machine
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := w.greet(0)
		ping := func() time.Duration {
			begin := time.Now()
			w.write(p.conn, &wire.ClientPing{})
			wait[*wire.ClientPong](p)
			synctest.Wait()
			return time.Since(begin)
		}
		for range 2 * inputAtOnce / int(time.Second/paceWindow) {
			require.Zero(t, ping())
		}
		time.Sleep(paceWindow)
		require.Zero(t, ping())
		require.Equal(t, inputRest, ping())

		time.Sleep(paceWindow)
		ping()
		require.Zero(t, ping(), "the load is over")
	})
}

// An agent with more output than packets gathers it for FlushMost, and no longer. The output of a game's tick does not wait.
func TestOutputIsGatheredUnderLoad(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := w.join()
		w.agent.carryOut(func() { w.agent.pace.atOnce, w.agent.pace.packets = 100, 10 }) // a very small machine
		arrivals := make(chan time.Time, 1000)
		go func() {
			for b, err := p.r.Next(); err == nil && len(b) > 0; b, err = p.r.Next() {
				arrivals <- time.Now()
			}
		}()
		load := func(d time.Duration) (writes int) {
			for range d / time.Millisecond {
				time.Sleep(time.Millisecond)
				w.tell(do.AllClients(), w.event(1))
			}
			for ; len(arrivals) > 0; writes++ {
				<-arrivals
			}
			return writes
		}
		load(4 * paceWindow)
		require.InDelta(t, 5, load(5*flushMost), 1)

		for load(time.Millisecond) == 0 { // until just after a write
		}
		w.tell(do.AllClients(), w.event(1))
		at := do.Location{Parent: w.street, Zone: 20}
		require.Empty(t, arrivals)
		w.tell(do.At(at), &wire.TickEnd{Locations: []do.Location{at}})
		require.Len(t, arrivals, 1)

		for load(time.Millisecond); load(time.Millisecond) == 0; {
		}
		begin := time.Now()
		w.tell(do.AllClients(), w.event(1))
		require.InDelta(t, flushMost, (<-arrivals).Sub(begin), float64(flushLate), "also if nothing more comes")
	})
}

// A large frame on a slow uplink holds up the client's pings, so the agent answers its parts. Parts of a Hello are not answered.
func TestPartsOfAFrameAreAnswered(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := &player{w: w.world, conn: w.dial()}
		p.r = transport.NewReader(p.conn, wire.MaxFrame)
		trickle := func(f wire.Frame, every time.Duration) {
			for part := range slices.Chunk(wire.AppendFrame(nil, f), 4) {
				time.Sleep(every)
				_, err := p.conn.Write(part)
				require.NoError(t, err)
				synctest.Wait()
			}
		}
		hello := w.hello()
		hello.Reads = comesBack
		trickle(hello, time.Millisecond)
		wait[*wire.ClientToken](p)

		trickle(&wire.ClientPing{T1: 1 << 60}, partEvery+tickEvery)
		require.IsType(t, &wire.ServerHeartbeat{}, wait[wire.Frame](p))
		wait[*wire.ClientPong](p)
	})
}

// Only a datagram with nothing but a ping is answered past the State.
func TestDatagramsReachTheState(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p := w.greet(comesBack)
		two := wire.AppendFrame(wire.AppendFrame(nil, &wire.ClientPing{T1: 1}), &wire.ClientPing{T1: 2})
		w.recording()
		require.NoError(t, p.conn.SendDatagram(two))
		synctest.Wait()
		require.NoError(t, p.conn.Close(0, ""))
		require.Equal(t, []*wire.SessionFrames{{Session: p.session, Datagram: true, Bytes: two}}, bodiesOfType[*wire.SessionFrames](w.recording()))
	})
}

// rule 99: A client is not read for longer than it may be silent, and stays. Its session can still be ended.
func TestRule99HeldSessionLivesAndEnds(t *testing.T) {
	inBubble(t, func(c *AgentConfig) { c.Heartbeat = 200 * time.Millisecond }, func(t *testing.T, w *bubble) {
		p := w.greet(0)
		d, to := w.agent.cfg.Director, do.AI(do.WellKnown(77))
		busy := d.Join("busy")
		defer busy.Leave()
		busy.Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleDirector)}, Body: &wire.AddChannels{Channels: []do.Channel{to}}}})
		for much := (&wire.SessionFrames{Bytes: make([]byte, 1<<20)}); !d.Held(do.Session(p.session)); {
			w.ai.Route([]wire.Message{{To: []do.Channel{to}, From: do.Session(p.session), Body: much}})
		}
		before := w.describe(p.session).BytesIn
		w.write(p.conn, &wire.ClientPing{})
		time.Sleep(time.Second)
		require.Equal(t, before, w.describe(p.session).BytesIn)

		w.agent.EjectAll("go elsewhere")
		require.Equal(t, &wire.ClientEject{Reason: wire.ReasonShutdown, Text: "go elsewhere"}, wait[*wire.ClientEject](p))
		require.Equal(t, wire.ReasonShutdown, ejected(t, p.conn))
		synctest.Wait() // its reader has stopped waiting
	})
}

// An heir has the sessions of an agent whose will is run, so their clients must not hear that they have ended. The others do.
func TestAbandonedAgentEjectsOnlySessionsWithoutHeirs(t *testing.T) {
	inBubble(t, inACluster, func(t *testing.T, w *bubble) {
		w.fails = messagedirector.ErrLeft
		adopted, plain := w.greet(comesBack|wire.ReadsHeirs), w.greet(comesBack)
		w.agent.Abandon()
		require.Zero(t, ejected(t, adopted.conn))
		require.Equal(t, wire.ReasonShutdown, ejected(t, plain.conn))
	})
}

func TestDrainIsToldAndRevoked(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		p, until := w.greet(wire.ReadsDraining), time.Now().Add(time.Minute)
		w.greet(0)
		w.agent.Drain(until, "next:1")
		require.Equal(t, Left{All: 2, Told: 1}, w.agent.Stats().Left)
		require.Equal(t, &wire.ClientDraining{Until: until.UnixNano(), To: "next:1"}, wait[*wire.ClientDraining](p))

		w.agent.Drain(time.Time{}, "")
		require.Zero(t, w.agent.Stats().Left)
		require.Zero(t, *wait[*wire.ClientDraining](p))
	})
}

// Sessions move only between the nodes of a bus. They stay if there is none.
func TestMoveFailsWithoutABus(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		move := func(most int) error {
			n, err := w.agent.Move(t.Context(), do.NewID(0, 9, 10), "next:1", most)
			require.Zero(t, n)
			return err
		}
		w.greet(0)
		require.NoError(t, move(1), "this client cannot follow")

		p := w.greet(comesBack)
		require.NoError(t, move(-1))
		require.ErrorIs(t, move(1), messagedirector.ErrAlone)
		w.write(p.conn, &wire.ClientPing{})
		wait[*wire.ClientPong](p)
	})
}

// Sessions that are arriving cannot move on yet. Move waits for them, or its caller would take the agent for empty.
func TestMoveWaitsForSessionsThatArrive(t *testing.T) {
	before := do.NewID(0, 9, 8)
	say := func(w *bubble, b wire.Body) {
		w.ai.Route([]wire.Message{{To: []do.Channel{do.ControlOf(do.RoleClientAgent, w.agent.ID())}, From: do.ControlOf(do.RoleClientAgent, before), Body: b}})
		synctest.Wait()
	}
	for name, c := range map[string]struct {
		then func(*bubble)
		want error
	}{
		"confirmed":         {func(w *bubble) { say(w, &wire.Done{Context: 1, Of: (&wire.TakeSessions{}).Type()}) }, messagedirector.ErrAlone}, // it has tried
		"the caller is off": {func(*bubble) {}, context.DeadlineExceeded},
		"the agent ends":    {func(w *bubble) { w.stop() }, errEnded},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, inACluster, func(t *testing.T, w *bubble) {
				say(w, &wire.OfferHeir{Daemon: before, Address: "before:1"})
				say(w, &wire.TakeSessions{Context: 1, Sessions: []wire.SessionImage{{Session: do.NewID(0, 1, 1), State: wire.StateEstablished, Reads: comesBack, Stream: welcomed}}})
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
				defer cancel()
				moved := make(chan error, 1)
				go func() {
					_, err := w.agent.Move(ctx, before, "before:1", 1)
					moved <- err
				}()
				synctest.Wait()
				require.Empty(t, moved)
				c.then(w)
				require.ErrorIs(t, <-moved, c.want)
			})
		})
	}
}

func TestOperatorFindsSessionsByIDAndAccount(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		ids := func(of do.ID) (ids []do.ID) {
			all, err := w.agent.Sessions(t.Context(), of)
			require.NoError(t, err)
			for _, s := range all {
				ids = append(ids, s.ID)
			}
			return ids
		}
		account := do.NewID(0, 7, 7)
		phone, desk, listener := w.join().session, w.join().session, w.greet(0).session
		w.tell(do.Session(phone), &wire.SetClientID{Account: account})
		w.tell(do.Session(desk), &wire.SetClientID{Account: account})
		w.tell(do.Session(listener), &wire.OpenChannel{Channel: do.Account(account)})
		require.Equal(t, slices.SortedFunc(slices.Values([]do.ID{phone, desk, listener}), do.ID.Compare), ids(do.ID{}))
		require.ElementsMatch(t, []do.ID{phone, desk}, ids(account))
		require.Equal(t, []do.ID{listener}, ids(listener))
		require.Empty(t, ids(do.NewID(0, 8, 8)))

		counts := map[do.Location]int{}
		require.NoError(t, w.agent.CountWatchers(t.Context(), counts))
		require.Equal(t, map[do.Location]int{{Parent: w.street, Zone: 20}: 2}, counts)

		w.stop()
		synctest.Wait()
		_, err := w.agent.Sessions(t.Context(), do.ID{})
		require.ErrorIs(t, err, ErrStopped)
		require.ErrorIs(t, w.agent.CountWatchers(t.Context(), counts), ErrStopped)
	})
}

func TestOperatorSeesTheRoundTripOfACarrier(t *testing.T) {
	w := newWorld(t, nil)
	all, err := w.agent.Sessions(t.Context(), w.join().session)
	require.NoError(t, err)
	require.Len(t, all, 1)
	require.Equal(t, "quic", all[0].Carrier)
	require.Positive(t, all[0].RoundTrip)
}
