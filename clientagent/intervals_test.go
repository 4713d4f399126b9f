package clientagent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

const readsTiming = readsSmall | wire.ReadsTiming

// intervalOf returns what a client has been told about a walker.
func (c *throngClient) intervalOf(w *throngWalker) uint16 {
	for _, o := range c.sees {
		if o.walker == w {
			return o.interval
		}
	}
	return 0
}

func (g *throng) slowStep(w *throngWalker, period uint16) {
	g.step(do.Control(do.RoleClientAgent), &wire.SlowSteps{Steps: []wire.SlowStep{{DO: w.DO, Period: period}}})
}

// Whatever changes an interval has it told. Clients that do not read the frame fail the test if they get it.
func TestClientsHaveTheIntervalsThatTheyShould(t *testing.T) {
	told := 0
	for seed := range uint64(12) {
		g := newThrong(t, Config{}, seed, 3)
		g.crosses = true
		g.populate(80, 0, 3)

		for i := range 8 {
			g.join([]wire.Reads{readsTiming, readsSmall}[i%4/3]|wire.ReadsToken, i%2 == 0)
			g.step(do.Session(g.clients[g.rand.IntN(i+1)].id), &wire.SetBudget{Bytes: g.rand.Uint32N(3) * 2000})
			g.setDetail(do.Detail{Rate: 5 + 5*g.rand.Int32N(3), Half: g.rand.Int32N(2), Quarter: 1 + g.rand.Int32N(3)})
			g.slowStep(g.walkers[g.rand.IntN(len(g.walkers))], 500)
			g.reconnect(g.clients[g.rand.IntN(i+1)], g.rand.IntN(2) == 0, g.rand.IntN(2) == 0)

			for range 3 {
				g.run(time.Duration(1+g.rand.IntN(20))*throngTick + 20*time.Millisecond)
				told += g.compareIntervals()
			}
		}
	}
	require.Greater(t, told, 10_000)
}

// compareIntervals returns how many of the clients' intervals are not 0.
func (g *throng) compareIntervals() (told int) {
	g.step(g.s.self, &wire.Tick{}) // ends a Step after the last flush
	wanted := map[*throngClient]map[uint32]uint16{}
	for _, c := range g.clients {
		if t := g.s.sessions.byID[c.id]; t.readsTiming() {
			wanted[c] = map[uint32]uint16{}
			for _, k := range t.known.sorted() {
				wanted[c][k.o.alias] = k.wantedInterval()
			}
		}
	}

	g.s.Flush(g.deliver)
	for _, c := range g.clients {
		g.receive(c)
		for alias, o := range c.sees {
			require.Equal(g.t, wanted[c][alias], o.interval)
			told += int(min(o.interval, 1))
		}
	}
	return told
}

func TestBudgetsIntervalIsTheOneAtWhichValuesCome(t *testing.T) {
	g := newThrong(t, Config{Budget: 6000}, 1, 3)
	g.populate(5, 0, 0)
	g.populate(400, 2, 3)
	c := g.join(readsTiming, false)
	g.run(5 * time.Second)
	g.run(10 * time.Second)

	far := g.walkers[5:]
	sum := 0.0
	for _, w := range far {
		sum += float64(c.intervalOf(w))
	}
	require.InEpsilon(t, 10_000*float64(len(far))/float64(c.got[2]+c.got[3]), sum/float64(len(far)), 0.25)
	require.Zero(t, c.intervalOf(g.walkers[1]))
	require.Less(t, c.intervalBytes, c.bytes/20, "telling them takes little of the budget")

	g.rest(5 * time.Second)
	for _, w := range far {
		require.Zero(t, c.intervalOf(w))
	}
}

func TestSlowTickEndsWhenItsObjectMovesWithoutIt(t *testing.T) {
	g := newThrong(t, Config{}, 1, 1)
	g.populate(2, 0, 0)
	c, w := g.join(readsTiming, false), g.walkers[1]

	g.slowStep(w, 500)
	g.rest(5 * time.Second)
	require.EqualValues(t, 500, c.intervalOf(w), "it may only be resting")
	why, _ := g.s.Explain(c.id, w.DO, Facts{})
	require.Contains(t, why.Because, "Its positions come every 500ms, so a timeline draws it 750ms later than others.")

	g.run(100 * time.Millisecond)
	require.Zero(t, c.intervalOf(w))
}

func TestOnlyAnOwnerThatReadsItIsToldOfItsQueue(t *testing.T) {
	g := newThrong(t, Config{}, 1, 1)
	g.populate(3, 0, 0)
	owner, other, released := g.join(readsTiming, false), g.join(readsTiming, false), g.join(readsSmall, false)

	g.step(do.Session(owner.id), &wire.InputsWait{DO: owner.avatar.DO, Wait: 300})
	g.step(do.Session(other.id), &wire.InputsWait{DO: owner.avatar.DO, Wait: 400})
	g.step(do.Session(other.id), &wire.InputsWait{DO: do.WellKnown(99), Wait: 400})
	g.step(do.Session(released.id), &wire.InputsWait{DO: released.avatar.DO, Wait: 500})
	g.run(throngTick)

	require.EqualValues(t, 300, owner.inputsWait)
	require.Zero(t, other.inputsWait)
}

func TestReloadedPageIsToldAgainThatIntervalsAreComplete(t *testing.T) {
	g := newThrong(t, Config{}, 1, 1)
	g.populate(2, 0, 0)
	c := g.join(readsTiming|wire.ReadsToken, false)
	g.rest(time.Second)

	token, line := c.line, do.NewID(0, 6, 1)
	c.line, c.frames, c.complete = line, 0, false
	g.step(g.s.self, &wire.SessionOpened{Session: line, Token: line[:]})
	g.say(c, &wire.ClientReturn{Session: c.id, Token: token[:], Anew: true})
	g.rest(time.Second)

	require.True(t, c.complete)
}
