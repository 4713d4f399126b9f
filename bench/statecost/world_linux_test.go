package statecost

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

type Land struct{ do.Object }

type Stick struct{ X, Y int8 }

type Body struct {
	X, Y  int32
	Input uint32
}

type Hero struct {
	do.Object
	Stick do.Input[Stick]       `do:"rate=10"`
	Body  Body                  `do:"required,db,save=10s,broadcast,position,predicted"`
	Gold  int64                 `do:"required,db,ownrecv"`
	Give  do.Call[int64, int64] `do:"ownsend"`
}

const (
	round      = 20 * time.Millisecond // a map sends so often
	inputEvery = 100 * time.Millisecond
	cellEvery  = 5 * time.Second
	saveEvery  = 10 * time.Second
	tradeEvery = 20 * time.Second
)

// world sends an owner what the other machines would.
type world struct {
	*owner
	report  time.Duration // 0: nothing takes the bypass
	rand    *rand.Rand
	lands   []*land
	elapsed time.Duration
	context uint32
}

// land is a map, and the machine that runs it.
type land struct {
	id          do.ID
	role, agent do.Channel
	processes   []do.Channel // one for the role of each map
	walkers     []walker
}

type walker struct {
	id      do.ID
	session do.Channel
	body    []byte
	serial  uint16 // 0: it has not set out yet
}

// newWorld returns a world in which all players walk.
func newWorld(tb testing.TB, maps, players int, report time.Duration) *world {
	classes := do.NewRegistry()
	require.NoError(tb, classes.Class(Land{}))
	require.NoError(tb, classes.Class(Hero{}))

	w := &world{owner: newOwner(tb, classes.Schema(), report), report: report, rand: rand.New(rand.NewPCG(1, 2))}
	for i := range maps {
		l := &land{id: w.newID(0), role: do.AI(w.newID(0)), agent: do.ControlOf(do.RoleClientAgent, w.newID(0))}
		for range maps {
			l.processes = append(l.processes, do.AI(w.newID(0)))
		}
		w.lands = append(w.lands, l)
		w.askForRole(l, i)

		class := classes.Schema().Class("Land").Number()
		w.send(l.role, l.id, &wire.Create{DO: l.id, Class: class, AI: l.role, Fields: fields.EmptyMap()})
		w.populate(l, players/maps)
		w.pass()
	}

	w.run(saveEvery)
	w.tally = tally{}
	return w
}

func (w *world) populate(l *land, players int) {
	l.walkers = make([]walker, players)
	for i := range l.walkers {
		x := &l.walkers[i]
		x.id = w.newID(1 + w.rand.IntN(partitions))
		x.session = do.Session(w.newID(0))

		body, _ := w.walk(x)
		w.send(l.role, x.id, &wire.Activate{
			DO: x.id, Class: wire.AnyClass, Location: w.anyCell(l), Owner: x.session,
			Fields: fields.Merge(body, w.gold()),
		})
	}
}

func (w *world) run(d time.Duration) {
	for end := w.elapsed + d; w.elapsed < end; w.elapsed += time.Millisecond {
		for i, l := range w.lands {
			if w.elapsed%round == time.Duration(i)*time.Millisecond%round {
				w.play(l)
			}
		}
		w.pass()
	}
}

// due calls f for those of n things whose turn it is in this round, so that each has one in every period.
func (w *world) due(n int, period time.Duration, f func(i int)) {
	for i := int(w.elapsed % period / round); i < n; i += int(period / round) {
		f(i)
	}
}

// play sends the messages of one round of a map.
func (w *world) play(l *land) {
	each := func(period time.Duration, f func(*walker)) {
		w.due(len(l.walkers), period, func(i int) { f(&l.walkers[i]) })
	}

	var moved []*walker
	each(max(w.report, inputEvery), func(x *walker) { moved = append(moved, x) })
	w.sendSteps(l, moved...)

	if w.elapsed < saveEvery { // they set out one by one, so that their saves are spread
		each(saveEvery, func(x *walker) { w.setOut(l, x) })
	} else {
		each(cellEvery, func(x *walker) { w.changeCell(l, x) })
		each(tradeEvery, func(x *walker) { w.trade(l, x) })
	}

	w.due(len(w.lands), time.Second, func(i int) {
		if w.lands[i] != l {
			w.askForRole(l, i)
		}
	})
}

func (w *world) askForRole(l *land, i int) {
	role := w.lands[i].role
	w.send(l.processes[i], role.ID, &wire.TakeRole{Context: 1, Role: role, Rank: strings.Repeat("0", 35)})
}

func (w *world) setOut(l *land, x *walker) {
	x.serial = 10
	if w.report == 0 {
		return
	}

	set := wire.Set{Context: w.nextContext(), DO: x.id, Borrow: 1}
	set.Fields, set.Had = w.walk(x)
	w.send(l.role, x.id, &wire.SetEach{Sets: []wire.Set{set}, Phase: wire.Phase{Part: 1}})
}

// sendReports sends the reports that precede any other change.
func (w *world) sendReports(l *land, walkers ...*walker) {
	if w.report != 0 {
		w.sendSteps(l, walkers...)
	}
}

// sendSteps sends a report for each walker, or without the bypass an input and its step.
func (w *world) sendSteps(l *land, walkers ...*walker) {
	b := &wire.SetEach{Phase: wire.Phase{Part: 1}}
	for _, x := range walkers {
		if x.serial == 0 {
			continue
		}

		x.serial += 10
		set := wire.Set{Context: w.nextContext(), DO: x.id}
		if w.report == 0 {
			w.sendInput(x)
		} else {
			set.Serial = x.serial
		}
		set.Fields, set.Had = w.walk(x)
		b.Sets = append(b.Sets, set)
	}

	if len(b.Sets) > 0 {
		w.send(l.role, b.Sets[0].DO, b)
	}
}

func (w *world) sendInput(x *walker) {
	value := fields.AppendUint(fields.AppendArrayHeader(nil, 2), uint64(x.serial))
	value = fields.AppendArrayHeader(value, 1)
	value = fields.AppendInt(fields.AppendInt(fields.AppendArrayHeader(value, 2), 1), 0)

	stick, _ := w.hero.Inputs()
	set := fields.MapOf(fields.Pair{Number: stick.Number, Value: value})
	w.send(x.session, x.id, &wire.SetFields{DO: x.id, Fields: set, Serial: x.serial, Latest: true})
}

// changeCell moves a walker, whose agent then opens three cells.
func (w *world) changeCell(l *land, x *walker) {
	w.sendReports(l, x)
	at := w.anyCell(l)
	body, had := w.walk(x)
	w.send(l.role, x.id, &wire.Bundle{Context: w.nextContext(), DO: x.id, Ops: []wire.Op{
		{Kind: wire.OpSet, DO: x.id, Fields: body, Had: had},
		{Kind: wire.OpMove, DO: x.id, Location: at, Within: true},
	}})

	zones := []do.Zone{at.Zone + 1, at.Zone + 2, at.Zone + 3}
	w.send(l.agent, l.id, &wire.GetZonesObjects{Context: w.nextContext(), Parent: l.id, Zones: zones})
}

// trade is a player's call whose handler changes two heroes.
func (w *world) trade(l *land, x *walker) {
	other := x
	for other == x {
		other = &l.walkers[w.rand.IntN(len(l.walkers))]
	}

	give, one := w.hero.FieldByName("Give").Number, fields.AppendInt(nil, 1)
	call := &wire.Call{Context: w.nextContext(), Caller: x.session, DO: x.id, Field: give, Args: one}
	w.send(x.session, x.id, call)

	w.sendReports(l, x, other)
	reply := wire.CallReply{Context: call.Context, DO: x.id, Field: give, Result: one}
	w.send(l.role, x.id, &wire.Bundle{Context: w.nextContext(), DO: x.id, Ops: []wire.Op{
		{Kind: wire.OpSet, DO: x.id, Fields: w.gold()},
		{Kind: wire.OpSet, DO: other.id, Fields: w.gold()},
		{Kind: wire.OpReply, DO: x.id, Caller: x.session, Reply: reply},
	}})
}

// walk returns a walker's next body, and the checksum of the last one.
func (w *world) walk(x *walker) (set fields.Map, had uint32) {
	before := x.body
	x.body = fields.AppendArrayHeader(nil, 3)
	for range 3 {
		x.body = fields.AppendUint(x.body, w.rand.Uint64N(30_000))
	}

	_, body := w.hero.Inputs()
	set = fields.MapOf(fields.Pair{Number: body.Number, Value: x.body})
	return set, fieldset.Had(w.hero, set, func(int) []byte { return before })
}

func (w *world) gold() fields.Map {
	value := fields.AppendInt(nil, w.rand.Int64N(30_000))
	return fields.MapOf(fields.Pair{Number: w.hero.FieldByName("Gold").Number, Value: value})
}

// anyCell picks among so many cells that nine of them have about 13 players.
func (w *world) anyCell(l *land) do.Location {
	return do.Location{Parent: l.id, Zone: do.Zone(1 + w.rand.IntN(len(l.walkers)*2/3))}
}

func (w *world) newID(partition int) do.ID {
	return do.NewID(do.Partition(partition), w.now/1e6, w.rand.Uint64())
}

func (w *world) nextContext() uint32 {
	w.context++
	return w.context
}
