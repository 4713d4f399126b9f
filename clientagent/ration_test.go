package clientagent

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestSmallValuesSaveBytes(t *testing.T) {
	for _, timed := range []bool{false, true} {
		g := newThrong(t, Config{}, 1, 1)
		g.crosses = true
		if timed {
			g.value = func(w *throngWalker) []byte {
				at := 1.8e18 + int64(g.now) + g.rand.Int64N(500e3)
				return intArray(int64(w.x*100), int64(w.y*100), at, 70_000+int64(w.Serial))
			}
		}
		g.populate(3, 0, 0)
		g.populate(300, 0, 3)
		whole := g.join(wire.ReadsLatestBatch, false)
		stream, datagrams := g.join(readsSmall, false), g.join(readsSmall, true)
		for range 30 {
			g.join(readsSmall, false) // their openings must not spoil the bases of others
		}
		g.run(time.Second)
		g.run(5 * time.Second)

		each := func(c *throngClient) float64 { return float64(c.bytes) / float64(c.values) }
		t.Logf("timed=%v: whole %.1f, stream %.1f, datagrams %.1f", timed, each(whole), each(stream), each(datagrams))
		require.Less(t, each(stream), 0.42*each(whole))
		require.Less(t, each(datagrams), 0.65*each(whole))
		require.Zero(t, datagrams.age, "each datagram was of use")
	}
}

func TestDatagramsDoNotWaitForLateBases(t *testing.T) {
	g := newThrong(t, Config{}, 1, 1)
	g.populate(600, 0, 1)
	c := g.join(readsSmall, true)
	g.run(1190 * time.Millisecond)

	c.ordered = g.now + 200*time.Millisecond // the stream stalls just before it brings new bases
	g.run(time.Second)
	require.Equal(t, throngTick, slices.Max(c.age[:]))
}

func TestDifferencesThatWaitedForAReturnAreReplaced(t *testing.T) {
	g := newThrong(t, Config{}, 1, 1)
	g.populate(3, 0, 0)
	c := g.join(readsSmall|wire.ReadsToken, false)
	g.run(time.Second)

	g.reconnect(c, false, true)
	g.rest(time.Second)
}

func TestValuesThatWaitedOnAStreamAreNotLostInDatagrams(t *testing.T) {
	for _, crosses := range []bool{false, true} { // a value that leaves its feed waits for the session alone
		g := newThrong(t, Config{Budget: 2000}, 1, 3)
		g.crosses = crosses
		g.populate(1, 0, 0)
		g.populate(200, 1, 3)
		c := g.join(wire.ReadsToken, false)
		g.run(3 * time.Second)

		c.loss = 1
		g.reconnect(c, true, false)
		g.rest(10 * time.Second)
	}
}

// Each value that a client decodes is exact, and so is each view in the end, whatever its link, rate and budget are.
func TestViewsOfACrowdBecomeExact(t *testing.T) {
	for seed := range uint64(20) {
		g := newThrong(t, Config{FindBudgets: true}, seed, 2)
		g.crosses, g.writes = true, true
		g.value = func(w *throngWalker) []byte {
			padding := slices.Repeat([]int64{1 << 40}, g.rand.IntN(50)/48*(20+g.rand.IntN(20))) // around MaxSmallValue
			return intArray(append([]int64{int64(w.x * 100), g.rand.Int64N(1 << 30)}, padding...)...)
		}
		g.populate(60, 0, 3)

		for i := range 10 {
			reads := []wire.Reads{readsSmall, 0, readsSmall, wire.ReadsLatestBatch, readsSmall}[i%5]
			c := g.join(reads|wire.ReadsToken, i%2 == 0)
			c.loss, c.jitter = 0.3, time.Duration(g.rand.IntN(4))*200*time.Millisecond

			g.step(do.Session(g.clients[g.rand.IntN(i+1)].id), &wire.SetBudget{Bytes: g.rand.Uint32N(3) * 2000})
			g.setDetail(do.Detail{Rate: 20, Half: g.rand.Int32N(2), Quarter: g.rand.Int32N(3)})
			g.run(time.Duration(g.rand.IntN(30)) * throngTick)
			g.reconnect(g.clients[g.rand.IntN(i+1)], g.rand.IntN(2) == 0, g.rand.IntN(2) == 0)
			if i%3 == 0 {
				g.rest(6 * time.Second)
			}
		}
	}
}

func TestWhyKnowsThatHiddenObjectsIgnoreDetail(t *testing.T) {
	g := newThrong(t, Config{}, 1, 3)
	g.populate(1, 0, 0)
	g.populate(1, 3, 3)
	c := g.join(0, false)
	g.setDetail(do.Detail{Rate: 20, Half: 2, Quarter: 3})
	g.run(time.Second)

	id := g.walkers[1].DO
	visible, _ := g.s.Explain(c.id, id, Facts{})
	g.s.objects.byID[id].hidden = true
	hidden, _ := g.s.Explain(c.id, id, Facts{})

	const note = "Its cell is at a distance of 3, so the grid's detail sends its latest values every 200ms."
	require.Contains(t, visible.Because, note)
	require.NotContains(t, hidden.Because, note)
}

func TestDetailByDistance(t *testing.T) {
	g := newThrong(t, Config{}, 1, 3)
	for distance := range int32(4) {
		g.populate(10, distance, distance)
	}
	clients := []*throngClient{g.join(0, false), g.join(readsSmall, false), g.join(readsSmall, true)}
	expect := func(perSecond [4]int) {
		t.Helper()
		g.run(time.Second)
		g.run(time.Second)
		for _, c := range clients {
			require.Equal(t, perSecond, c.got)
		}
	}

	g.setDetail(do.Detail{Rate: 20, Half: 2, Quarter: 3})
	expect([4]int{200, 200, 100, 50})
	require.Equal(t, 40, g.ration(clients[0]).Reduced)
	why, _ := g.s.Explain(clients[0].id, g.walkers[39].DO, Facts{})
	require.Contains(t, why.Because,
		"Its cell is at a distance of 3, so the grid's detail sends its latest values every 200ms.")
	g.rest(time.Second)

	g.setDetail(do.Detail{})
	expect([4]int{200, 200, 200, 200})

	// An interest that names its zones has them at the full rate.
	g.setDetail(do.Detail{Rate: 20, Quarter: 1})
	expect([4]int{200, 50, 50, 50})
	for _, c := range clients {
		neighbors := []do.Zone{17, 18, 19, 24, 26, 31, 32, 33}
		g.say(c, &wire.ClientAddInterest{Handle: 2, Parent: g.land.DO, Zones: neighbors})
	}
	expect([4]int{200, 200, 50, 50})
}

// wedding has 1,000 walkers in view, 40 of them in the nearest cells.
func wedding(t testing.TB, cfg Config) *throng {
	g := newThrong(t, cfg, 1, 3)
	g.populate(5, 0, 0)
	g.populate(35, 1, 1)
	g.populate(960, 2, 3)
	return g
}

func TestABudgetGoesToNearCellsFirst(t *testing.T) {
	g := wedding(t, Config{Budget: 32_000})
	clients := []*throngClient{
		g.join(readsSmall, false), g.join(readsSmall, true), g.join(wire.ReadsLatestBatch, false),
	}
	poor := g.join(readsSmall, false)
	g.step(do.Session(poor.id), &wire.SetBudget{Bytes: 4000})
	g.run(6 * time.Second)
	g.run(4 * time.Second)

	for _, c := range clients {
		t.Logf("%d bytes a second, ages %v", c.bytes/4, c.age)
		require.InEpsilon(t, 32_000, c.bytes/4, 0.05)
		require.Zero(t, c.age[0]+c.age[1])
		require.Less(t, c.ownTwice, 8, "of 80 values")
		require.Less(t, slices.Max(c.age[:]), time.Second)
	}

	t.Logf("%d bytes a second, ages %v", poor.bytes/4, poor.age)
	require.InEpsilon(t, 4000, poor.bytes/4, 0.1)
	require.Zero(t, poor.ownAge)
	require.Less(t, poor.age[1], poor.age[3])
	require.Less(t, poor.age[3], 8*time.Second)
	require.Greater(t, g.ration(poor).Lag, time.Second)

	orders := g.s.sessions.byID[poor.id].orders()
	require.Equal(t, &wire.SetBudget{Bytes: 4000}, orders[0].Body, "the next agent gets it")
	g.rest(6 * time.Second)
}

// heavyThrong sends about 90 kB a second to each client.
func heavyThrong(t *testing.T) *throng {
	g := newThrong(t, Config{FindBudgets: true}, 1, 3)
	g.populate(5, 0, 0)
	g.populate(50, 1, 3)
	g.value = func(*throngWalker) []byte {
		return intArray(slices.Repeat([]int64{g.rand.Int64N(1 << 40)}, 13)...)
	}
	return g
}

func TestABudgetFollowsItsLinkAndNotItsJitter(t *testing.T) {
	g := heavyThrong(t)
	shaky, fading, stalled := g.join(readsSmall, false), g.join(readsSmall, false), g.join(readsSmall, false)
	shaky.speed, shaky.jitter, fading.speed = 50_000, 250*time.Millisecond, 50_000
	g.run(10 * time.Second)

	fading.speed, stalled.ordered = 20_000, g.now+2*time.Second
	g.run(3 * time.Second)
	require.False(t, g.ration(stalled).SlowLink)

	g.run(5 * time.Second)
	g.run(20 * time.Second)
	t.Logf("shaky: %d bytes a second, %v; fading: %d, %v", shaky.bytes/20, shaky.ownAge, fading.bytes/20, fading.ownAge)
	require.Greater(t, shaky.bytes/20, 25_000)
	require.Greater(t, fading.bytes/20, 14_000)
	require.Less(t, fading.ownAge, 250*time.Millisecond)
}

func TestASlowLinkFindsItsBudget(t *testing.T) {
	g := heavyThrong(t)
	slow := []*throngClient{g.join(readsSmall, false), g.join(readsSmall, true)}
	for _, c := range slow {
		c.speed, c.delay = 50_000, 20*time.Millisecond
	}
	distant, shaky := g.join(readsSmall, false), g.join(readsSmall, false)
	distant.delay, shaky.jitter = 700*time.Millisecond, 120*time.Millisecond

	g.run(5 * time.Second)
	g.run(3 * time.Second)
	require.Less(t, slow[0].ownAge, 150*time.Millisecond, "its first queue is gone")

	g.run(16 * time.Second)
	require.Equal(t, 2, g.s.Stats().SlowLinks)
	for _, c := range slow {
		t.Logf("%d bytes a second, own avatar %v, ages %v", c.bytes/16, c.ownAge, c.age)
		require.LessOrEqual(t, c.ownAge, 200*time.Millisecond, "at worst, while it tries a higher budget")
		require.Greater(t, c.bytes/16, 35_000)
		require.True(t, g.ration(c).SlowLink)
		c.speed = 0
	}
	require.LessOrEqual(t, slices.Max(shaky.age[:]), shaky.jitter, "it was never limited")

	g.run(20 * time.Second)
	for i, c := range g.clients {
		require.False(t, g.ration(c).SlowLink, "client %d", i)
	}
	g.rest(2 * time.Second)
}

func TestAHealthyClientIsNotThrottled(t *testing.T) {
	const ms = time.Millisecond
	for name, disturb := range map[string]func(*throng, *throngClient){
		"a frame each second": func(_ *throng, c *throngClient) { c.frame = 1030 * ms },
		"long frames":         func(_ *throng, c *throngClient) { c.frame = 330 * ms },
		"a frozen tab":        func(_ *throng, c *throngClient) { c.frame = 5000 * ms },
		"a longer route":      func(_ *throng, c *throngClient) { c.delay = 600 * ms },
		"jitter":              func(_ *throng, c *throngClient) { c.jitter = 400 * ms },
		"a busy daemon": func(g *throng, _ *throngClient) {
			g.run(10 * ms)
			for i := range 20 {
				g.now += time.Duration(4+i) * throngTick
				g.run(throngTick)
			}
		},
	} {
		for _, reads := range []wire.Reads{readsSmall, 0} {
			t.Run(fmt.Sprint(name, " ", reads), func(t *testing.T) {
				g := heavyThrong(t)
				c := g.join(reads, false)
				c.delay = 20 * ms
				g.run(2 * time.Second)

				disturb(g, c)
				g.run(12 * time.Second)
				require.False(t, c.throttled)
			})
		}
	}
}

func TestABudgetEndsWhenABusyClientCatchesUp(t *testing.T) {
	g := heavyThrong(t)
	c := g.join(readsSmall, false)
	g.run(time.Second)

	c.speed = 25_000
	g.run(3 * time.Second)
	require.True(t, c.throttled)

	c.speed, c.free, c.ordered = 0, 0, 0
	for i := range c.underWay {
		c.underWay[i].at = 0
	}
	g.run(200 * time.Millisecond)
	require.False(t, g.ration(c).SlowLink)
}

func TestAnswersToProbesDoNotCountAgainstTheRate(t *testing.T) {
	g := heavyThrong(t)
	g.s.cfg.Frames = 3
	g.join(readsSmall, false).speed = 50_000
	g.run(6 * time.Second) // which fails if the client is ejected
}

func TestABudgetCountsTheTextOfAJSONClient(t *testing.T) {
	g := newThrong(t, Config{Budget: 10_000}, 1, 1)
	g.populate(3, 0, 0)
	g.populate(30, 1, 1)
	c := g.join(0, false)
	c.text = 5

	g.run(3 * time.Second)
	g.run(4 * time.Second)
	require.InEpsilon(t, 10_000, c.text*c.bytes/4, 0.1)
}

// weddingTick returns a function that has the agent deliver one tick of a wedding, and allocates nothing itself.
func weddingTick(t testing.TB, cfg Config, reads wire.Reads, viewers int) func() {
	g := wedding(t, cfg)
	for i := range viewers {
		g.join(reads, i%2 == 1)
		g.s.Flush(func(o *Out) { o.Written = true })
	}

	var steps [2][]*wire.Update
	for i := range steps {
		for _, w := range g.walkers {
			g.walk(w)
			steps[i] = append(steps[i], &wire.Update{DO: w.DO, Version: w.Version, Latest: true, Fields: w.Fields})
		}
	}

	tick, to, n := &wire.Tick{Unix: int64(g.now)}, []do.Channel{do.At(g.walkers[0].Location)}, uint32(10)
	return func() {
		n++
		tick.Unix += int64(throngTick)
		_ = g.s.Step(wire.Message{Body: tick}, &g.out)
		for _, u := range steps[n%2] {
			u.Version.N, u.Serial = n, uint16(n)
			_ = g.s.Step(wire.Message{To: to, Body: u}, &g.out)
		}
		g.s.Flush(func(o *Out) { o.Written = true })
	}
}

func TestAWeddingAllocatesNothingPerDelivery(t *testing.T) {
	tick := weddingTick(t, Config{Budget: 32_000}, readsSmall, 4)
	for range 100 {
		tick()
	}
	require.Less(t, testing.AllocsPerRun(20, tick), 20.0, "for more than 1,000 deliveries")
}

// BenchmarkWedding is one tick of the agent's core for 1,000 walkers. Each viewer sees the cells around one of them.
func BenchmarkWedding(b *testing.B) {
	for _, viewers := range []int{20, 1000} {
		for _, budget := range []int{0, 32_000} {
			for _, reads := range []wire.Reads{wire.ReadsLatestBatch, readsSmall} {
				name := fmt.Sprintf("viewers=%d/budget=%d/small=%v", viewers, budget, reads == readsSmall)
				b.Run(name, func(b *testing.B) {
					tick := weddingTick(b, Config{Budget: budget, Heartbeat: -1}, reads, viewers)
					for range 60 {
						tick()
					}
					for b.Loop() {
						tick()
					}
				})
			}
		}
	}
}
