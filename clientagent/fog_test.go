package clientagent

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// fog is a throng whose walkers are hidden by default.
type fog struct {
	*throng
	sights map[*throngClient][]*throngWalker
}

func newFog(t testing.TB, cfg Config, seed uint64, radius int32) *fog {
	type Land struct {
		do.Object
		Ground do.Grid   `do:"required,broadcast,grid"`
		Detail do.Detail `do:"required,broadcast,detail"`
	}
	type Walker struct {
		do.Object
		Body    []int64 `do:"required,broadcast,latest"`
		Hidden  bool    `do:"required,hidden,default=true"`
		Sight   []do.ID `do:"required,ownrecv,watch,seehidden"`
		Targets []do.ID `do:"required,ownrecv,watch"`
		Team    uint32  `do:"required,broadcast,partyid"`
	}
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Land{}), r.Class(Walker{})))

	g := &fog{newThrong(t, cfg, seed, radius), map[*throngClient][]*throngWalker{}}
	g.class = r.Schema().Class("Walker")
	g.step(g.s.self, &wire.SchemaRecord{Version: 2, Text: r.Schema().Text()})
	return g
}

// set changes a field. Entries have the value only until the walker's next step.
func (g *fog) set(w *throngWalker, field string, value []byte) {
	set := fields.MapOf(fields.Pair{Number: g.class.FieldByName(field).Number, Value: value})
	w.Version.N++
	w.Fields = fields.Merge(w.Fields, set)
	g.step(do.At(w.Location), &wire.Update{DO: w.DO, Version: w.Version, Fields: set})
}

// publish sends a walker's entry, as its State does when it shows itself or joins a party.
func (g *fog) publish(w *throngWalker) {
	w.Version.N++
	g.step(do.At(w.Location), &wire.EnterLocation{Entry: w.Entry})
}

// list sets a watch field, and answers the agent's questions for the walkers.
func (g *fog) list(c *throngClient, field string, walkers []*throngWalker) {
	value := fields.AppendArrayHeader(nil, len(walkers))
	for _, w := range walkers {
		value = fields.AppendBin(value, w.DO[:])
	}
	g.answer()
	g.set(c.avatar, field, value)

	for i := 0; i < len(g.out.Messages); i++ {
		switch b := g.out.Messages[i].Body.(type) {
		case *wire.AddChannels:
			g.step(g.s.self, &wire.ChannelsAdded{Context: b.Context})
		case *wire.AskEntries:
			w := g.walkers[slices.IndexFunc(g.walkers, func(w *throngWalker) bool { return w.DO == b.DOs[0] })]
			g.step(g.s.self, &wire.ZoneEntries{Context: b.Context, Entries: []wire.Entry{w.Entry}})
		}
	}
	g.out.Reset()
}

// joinSeeingAll adds a client that has all walkers in its sight.
func (g *fog) joinSeeingAll(reads wire.Reads, datagrams bool) *throngClient {
	c := g.join(reads, datagrams)
	g.list(c, "Sight", g.walkers)
	return c
}

func TestFogKeepsDetail(t *testing.T) {
	g := newFog(t, Config{}, 1, 3)
	for distance := range int32(4) {
		g.populate(10, distance, distance)
	}
	g.joinSeeingAll(0, false)
	g.joinSeeingAll(readsSmall, false)
	g.joinSeeingAll(readsSmall, true)
	expect := func(perSecond [4]int) {
		t.Helper()
		g.run(time.Second)
		g.run(time.Second)
		for _, c := range g.clients {
			require.Equal(t, perSecond, c.got)
		}
	}

	g.setDetail(do.Detail{Rate: 20, Half: 2, Quarter: 3})
	expect([4]int{200, 200, 100, 50})
	why, _ := g.s.Explain(g.clients[0].id, g.walkers[39].DO, Facts{})
	require.Contains(t, why.Because,
		"Its cell is at a distance of 3, so the grid's detail sends its latest values every 200ms.")

	for _, c := range g.clients {
		g.list(c, "Targets", g.walkers[39:])
	}
	expect([4]int{200, 200, 100, 45 + 20})

	for _, w := range g.walkers {
		g.set(w, "Hidden", fields.AppendBool(nil, false))
	}
	expect([4]int{200, 200, 100, 45 + 20})
	g.rest(time.Second)
}

func TestFogKeepsDetailForATeam(t *testing.T) {
	g := newFog(t, Config{}, 1, 3)
	g.populate(1, 0, 0)
	g.populate(1, 3, 3)
	c := g.join(readsSmall, false)
	for _, w := range g.walkers {
		g.set(w, "Team", fields.AppendUint(nil, 1))
		g.publish(w)
	}
	g.answer()

	g.setDetail(do.Detail{Rate: 20, Half: 2, Quarter: 3})
	g.run(time.Second)
	g.run(time.Second)
	require.Equal(t, [4]int{20, 0, 0, 5}, c.got)
}

func TestFogKeepsPriority(t *testing.T) {
	g := newFog(t, Config{Budget: 22_000}, 1, 3)
	g.populate(5, 0, 0)
	g.populate(10, 1, 1)
	g.populate(385, 2, 3)
	g.joinSeeingAll(0, false)
	g.joinSeeingAll(readsSmall, false)
	g.joinSeeingAll(readsSmall, true)
	g.run(6 * time.Second)
	g.run(4 * time.Second)

	for _, c := range g.clients {
		t.Logf("%d bytes a second, ages %v", c.bytes/4, c.age)
		require.InEpsilon(t, 22_000, c.bytes/4, 0.05)
		require.Zero(t, c.age[0]+c.age[1])
		require.Less(t, slices.Max(c.age[:]), time.Second)
	}
	g.rest(4 * time.Second)
}

func TestFogKeepsSmallValues(t *testing.T) {
	g := newFog(t, Config{}, 1, 1)
	g.crosses = true
	g.populate(100, 0, 3)
	whole := g.joinSeeingAll(wire.ReadsLatestBatch, false)
	stream, datagrams := g.joinSeeingAll(readsSmall, false), g.joinSeeingAll(readsSmall, true)
	g.run(2 * time.Second)
	g.run(3 * time.Second)

	each := func(c *throngClient) float64 { return float64(c.bytes) / float64(c.values) }
	t.Logf("whole %.1f, stream %.1f, datagrams %.1f", each(whole), each(stream), each(datagrams))
	require.Less(t, each(stream), 0.3*each(whole))
	require.Less(t, each(datagrams), 0.5*each(whole))
	require.Zero(t, datagrams.age, "each datagram was of use")
}

// This is TestViewsOfACrowdBecomeExact while lists change, and walkers show themselves and hide again.
func TestViewsInAFogBecomeExact(t *testing.T) {
	for seed := range uint64(12) {
		g := newFog(t, Config{FindBudgets: true}, seed, 2)
		g.crosses, g.writes = true, true
		g.value = func(w *throngWalker) []byte {
			padding := slices.Repeat([]int64{1 << 40}, g.rand.IntN(50)/48*(20+g.rand.IntN(20))) // around MaxSmallValue
			return intArray(append([]int64{int64(w.x * 100), g.rand.Int64N(1 << 30)}, padding...)...)
		}
		g.populate(40, 0, 3)

		for i := range 7 {
			reads := []wire.Reads{readsSmall, 0, readsSmall, readsSmall, readsSmall}[i%5]
			c := g.join(reads|wire.ReadsToken, i%2 == 0)
			c.loss, c.jitter = 0.3, time.Duration(g.rand.IntN(4))*200*time.Millisecond

			g.step(do.Session(g.clients[g.rand.IntN(i+1)].id), &wire.SetBudget{Bytes: g.rand.Uint32N(3) * 2000})
			g.setDetail(do.Detail{Rate: 20, Half: g.rand.Int32N(2), Quarter: g.rand.Int32N(3)})
			for range 6 {
				g.drift()
			}
			g.reconnect(g.clients[g.rand.IntN(i+1)], g.rand.IntN(2) == 0, g.rand.IntN(2) == 0)
			if i%3 == 0 {
				g.rest(6 * time.Second)
				g.checkSights()
			}
		}
	}
}

// drift changes one client's sight, and has some walkers show themselves for a moment.
func (g *fog) drift() {
	c := g.clients[g.rand.IntN(len(g.clients))]
	g.sights[c] = slices.DeleteFunc(slices.Clone(g.walkers), func(*throngWalker) bool { return g.rand.IntN(4) == 0 })
	g.list(c, "Sight", g.sights[c])

	shown := g.walkers[g.rand.IntN(len(g.walkers)-4):][:5]
	for _, w := range shown {
		g.set(w, "Hidden", fields.AppendBool(nil, false))
		g.publish(w)
	}
	g.run(time.Duration(g.rand.IntN(12)) * throngTick)

	for _, w := range shown {
		g.set(w, "Hidden", fields.AppendBool(nil, true))
	}
}

// checkSights checks that each client sees its list, and besides its avatar nothing else.
func (g *fog) checkSights() {
	for _, c := range g.clients {
		sees := map[*throngWalker]bool{}
		for _, o := range c.sees {
			sees[o.walker] = true
		}
		for _, w := range g.walkers {
			require.Equal(g.t, w == c.avatar || slices.Contains(g.sights[c], w), sees[w])
		}
	}
}

func TestAValueDoesNotWaitForTheCellThatItsObjectHasLeft(t *testing.T) {
	g := newFog(t, Config{}, 1, 3)
	g.populate(1, 0, 0)
	g.populate(1, 3, 3)
	c := g.joinSeeingAll(readsSmall, false)
	g.setDetail(do.Detail{Rate: 1, Quarter: 3})
	g.run(time.Second)

	w := g.walkers[1]
	w.Location = c.avatar.Location
	g.publish(w)
	g.run(time.Second)
	require.GreaterOrEqual(t, c.got[0], 2*20)
}
