package aicore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// newIsle returns an AI with an isle, of which only the given zones are awake.
func newIsle(t *testing.T, awake ...do.Zone) (*isleTest, *IsleAI) {
	x := newIsleTest(t)
	isle := placed(x, "isle", do.Location{}, func(i *IsleAI) { i.Ground = threeCells })
	for _, z := range awake {
		x.phase(zoneOf(isle, z), wire.ZoneAwake, 0)
	}
	return x, isle
}

// newIsleWithCrabs is newIsle after a zone elsewhere has spawned a crab. So a look for crabs wakes zones.
func newIsleWithCrabs(t *testing.T, awake ...do.Zone) (*isleTest, *IsleAI) {
	x, isle := newIsle(t, awake...)
	reef := zoneOf(placed(x, "reef", do.Location{}, func(i *IsleAI) { i.Ground = threeCells }), 21)
	x.hook = func(context.Context, do.Zone) error { return x.a.Create(do.New[CrabAI](), Place{At: reef}) }
	x.phase(reef, wire.ZoneAwake, 1)
	x.settle()

	x.hook = nil
	x.Heard()
	return x, isle
}

// phase tells the phase of a zone. A turn asks for its hook.
func (x *isleTest) phase(at do.Location, p wire.ZonePhase, turn uint32) {
	x.step(&wire.ZoneState{DO: do.NewID(1, 2, uint64(at.Zone)), At: at, Phase: p, Turn: turn})
}

func (x *isleTest) crabsIn(parent do.ID, zones ...do.Zone) []string {
	return namesOf(x, In[CrabAI](x.a, parent, zones))
}

// looksInto runs a handler that notes which crabs it finds.
func (x *isleTest) looksInto(parent do.ID, zones ...do.Zone) *error {
	return x.do(func(context.Context) error { x.Note("%s", x.crabsIn(parent, zones...)); return nil })
}

func tooManyZones() (zones []do.Zone) {
	for z := range do.Zone(MostZonesAtOnce + 1) {
		zones = append(zones, z)
	}
	return zones
}

func TestHandlerRunsAgainWhenAllZonesThatItLookedIntoAreAwake(t *testing.T) {
	x, isle := newIsleWithCrabs(t, 21)
	x.crab("west", zoneOf(isle, 20))
	middle := x.crab("middle", zoneOf(isle, 21))
	x.crab("east", zoneOf(isle, 22))
	done := x.change(middle, func() error {
		middle.Mood++
		x.Note("%s %s", x.crabsIn(isle.ID(), 20), x.crabsIn(isle.ID(), 20, 21, 22))
		return nil
	})
	require.Equal(t, []string{"[] [middle]"}, x.Heard())
	require.Zero(t, middle.Mood, "nothing is decided by half a zone")
	x.sends("hold isle [20 22]")

	x.phase(zoneOf(isle, 20), wire.ZoneAwake, 0)
	x.phase(zoneOf(isle, 22), wire.ZoneLoading, 0)
	require.Empty(t, x.Heard())
	x.phase(zoneOf(isle, 22), wire.ZoneAwake, 0)
	require.Equal(t, []string{"[west] [west middle east]"}, x.Heard())
	x.settles("set middle Mood")
	require.NoError(t, *done)
	require.EqualValues(t, 1, middle.Mood)
	require.Empty(t, x.wait(2*time.Second), "the zones are not held any longer")

	x.phase(zoneOf(isle, 22), wire.ZoneUnloading, 0)
	require.Equal(t, []string{"west"}, x.crabsIn(isle.ID(), 20, 22))
}

func TestHandlerWaitsFiveSecondsForAZone(t *testing.T) {
	x, isle := newIsleWithCrabs(t)
	done := x.looksInto(isle.ID(), 20)
	for range 5 {
		x.sends("hold isle [20]")
		require.ErrorIs(t, *done, coretest.ErrPending)
		x.tick(coretest.Second)
	}
	x.sends()
	require.ErrorIs(t, *done, wire.CodeAsleep)
	require.ErrorContains(t, *done, "zone "+zoneOf(isle, 20).String()+" did not wake in time")
}

func TestLooksThatWakeNoZone(t *testing.T) {
	x, isle := newIsleWithCrabs(t)
	x.crab("crab", zoneOf(isle, 20))
	require.ErrorIs(t, *x.looksInto(isle.ID(), tooManyZones()...), wire.CodeAsleep)

	afterAWait := x.do(func(ctx context.Context) error {
		err := x.a.Sleep(ctx, 1)
		x.crabsIn(isle.ID(), 20)
		return err
	})
	x.tick(1)
	require.ErrorContains(t, *afterAWait, "calls WakeZones first")

	x.Heard()
	x.once(func(context.Context) error { x.Note("tick %s", x.crabsIn(isle.ID(), 20)); return nil })
	x.sends()
	x.hook = func(context.Context, do.Zone) error { x.Note("hook %s", x.crabsIn(isle.ID(), 20)); return nil }
	x.phase(zoneOf(isle, 21), wire.ZoneAwake, 1)
	x.settles("turn 1")
	require.Equal(t, []string{"tick []", "wake 21", "hook []"}, x.Heard())
	require.Empty(t, x.Errs)
}

func TestLookAtAWholeParentWaitsOnlyForZonesThatAreReadAgain(t *testing.T) {
	x, isle := newIsle(t, 20, 21)
	x.crab("crab", zoneOf(isle, 20))
	require.NoError(t, *x.looksInto(isle.ID()))

	x.step(&wire.ZoneState{At: zoneOf(isle, 21), Phase: wire.ZoneLoading, Hooked: true})
	done := x.looksInto(isle.ID())
	x.sends("hold isle [21]")
	x.phase(zoneOf(isle, 21), wire.ZoneAwake, 0)
	require.NoError(t, *done)
}

func TestNearWakesTheCellsThatItReaches(t *testing.T) {
	x, isle := newIsleWithCrabs(t, 20)
	west := x.crab("west", zoneOf(isle, 20))
	x.crab("middle", zoneOf(isle, 21))
	near := func(radius float64) {
		x.do(func(context.Context) error {
			x.Note("%s", namesOf(x, Near[CrabAI](x.a, &west.Object, radius)))
			return nil
		})
	}
	near(3)
	x.sends()
	near(10)
	x.sends("hold isle [21]")
	x.phase(zoneOf(isle, 21), wire.ZoneAwake, 0)
	require.Equal(t, []string{"[]", "[]", "[middle]"}, x.Heard())
}

func TestWaitForAZoneEndsWhenItsParentGoesToAnotherAI(t *testing.T) {
	x, isle := newIsleWithCrabs(t)
	done := x.looksInto(isle.ID(), 20)
	x.sends("hold isle [20]")
	x.handOver(isle)
	require.NoError(t, *done)

	x.Heard()
	x.phase(zoneOf(isle, 20), wire.ZoneAwake, 1)
	x.phase(do.Location{Parent: do.NewID(1, 1, 5), Zone: 20}, wire.ZoneAwake, 1)
	require.Empty(t, x.Heard(), "hooks are for the AI of the parent")
	x.sends()
}

func TestChildrenOfAWellKnownParentAreAwaited(t *testing.T) {
	x := newIsleTest(t)
	e := x.entryLike("street", do.New[Meadow](), do.Location{})
	e.DO = coretest.Street
	whole := func(p wire.ZonePhase) {
		x.step(&wire.ZoneState{At: do.Location{Parent: coretest.Street}, Whole: true, Phase: p})
	}
	x.step(&wire.EnterAI{Entry: e})
	x.sends("hold street []")
	x.tick(coretest.Second)
	x.sends("hold street []")
	done := x.looksInto(coretest.Street)
	x.sends("hold street [0]")
	whole(wire.ZoneAwake)
	require.NoError(t, *done)
	require.Empty(t, x.wait(2*time.Second))

	whole(wire.ZoneLoading)
	whole(wire.ZoneLoading)
	x.sends("hold street []")
	done = x.do(func(ctx context.Context) error { return x.a.Waking.WakeZones(ctx, coretest.Street, nil) })
	x.sends("hold street [0]")
	require.ErrorIs(t, *done, coretest.ErrPending)
	whole(wire.ZoneAwake)
	require.NoError(t, *done)

	other := x.meadow()
	require.NoError(t, *x.looksInto(other.ID()), "other parents have no stored children when they are made")
}

func TestWakeZonesIsASavePointThatWaits(t *testing.T) {
	x, isle := newIsle(t, 21)
	crab := x.crab("crab", zoneOf(isle, 21))
	done := x.do(func(ctx context.Context) error {
		x.a.Find(crab.ID())
		crab.Mood++
		return x.a.Waking.WakeZones(ctx, isle.ID(), []do.Zone{20, 21})
	})
	x.settles("set crab Mood", "hold isle [20]")
	require.ErrorIs(t, *done, coretest.ErrPending)
	x.phase(zoneOf(isle, 20), wire.ZoneAwake, 0)
	require.NoError(t, *done)

	wake := func(parent do.ID, zones ...do.Zone) *error {
		return x.do(func(ctx context.Context) error { return x.a.Waking.WakeZones(ctx, parent, zones) })
	}
	require.NoError(t, *wake(isle.ID(), 20))
	require.ErrorIs(t, *wake(coretest.Street, 20), repository.ErrNoObject)
	require.ErrorIs(t, *wake(isle.ID(), tooManyZones()...), wire.CodeOverload)
	require.ErrorIs(t, x.a.Waking.WakeZones(t.Context(), isle.ID(), nil), loop.ErrNoHandler)
	x.sends()

	done = wake(isle.ID(), 22)
	x.tick(10 * coretest.Second)
	require.EqualError(t, *done, "repository: wake zones of "+isle.ID().String()+": "+(&wire.Error{Code: wire.CodeAsleep}).Error())
}

func TestHookOfAZoneLeavesWithItsAnswer(t *testing.T) {
	x, isle := newIsle(t)
	at := zoneOf(isle, 21)
	crab := x.crab("crab", at)
	x.hook = func(_ context.Context, z do.Zone) error {
		In[CrabAI](x.a, isle.ID(), []do.Zone{z})[0].Mood++ // it sees its zone in each phase
		return nil
	}
	for i, c := range []struct {
		phase      wire.ZonePhase
		hook, sent string
	}{
		{wire.ZoneGenerating, "generate 21", "turn 1 with a PlaceMark + set crab Mood"},
		{wire.ZoneAwake, "wake 21", "turn 2 + set crab Mood"},
		{wire.ZoneClosing, "sleep 21", "turn 3 + set crab Mood"},
	} {
		x.phase(at, c.phase, uint32(i+1))
		x.phase(at, c.phase, uint32(i+1)) // the State repeats itself
		x.settles(c.sent)
		require.Equal(t, []string{c.hook}, x.Heard())
	}
	require.EqualValues(t, 3, crab.Mood)
	require.Empty(t, x.Errs)
}

func TestZoneGoesOnWithoutAHookThatFails(t *testing.T) {
	x, isle := newIsle(t)
	x.hook = func(context.Context, do.Zone) error { return errTooPoor }
	x.phase(zoneOf(isle, 21), wire.ZoneAwake, 1)
	x.sends("turn 1")
	err := x.reported()
	require.ErrorIs(t, err, errTooPoor)
	require.ErrorContains(t, err, "OnZoneWake of Isle "+isle.ID().String()+": zone "+zoneOf(isle, 21).String())
}

func TestZoneIsNeverGeneratedInPart(t *testing.T) {
	x, isle := newIsle(t)
	for want, hook := range map[string]func(ctx context.Context, z do.Zone) error{
		"wait: OnZoneGenerate cannot wait": func(ctx context.Context, _ do.Zone) error { return x.a.Sleep(ctx, 1) },
		"all that it creates is one":       func(ctx context.Context, _ do.Zone) error { return isle.Commit(ctx) },
		errTooPoor.Error(): func(_ context.Context, z do.Zone) error {
			return errors.Join(x.a.Create(do.New[Palm](), Place{At: zoneOf(isle, z+1)}), errTooPoor)
		},
	} {
		x.hook = func(ctx context.Context, z do.Zone) error {
			return errors.Join(x.a.Create(do.New[Palm](), Place{At: zoneOf(isle, z)}), hook(ctx, z))
		}
		x.phase(zoneOf(isle, 21), wire.ZoneGenerating, 1)
		x.sends()
		err := x.reported()
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, "The zone stays closed, and the hook is tried again")
		require.Equal(t, 1, x.a.Len())
	}
}

func TestWakeHookIsNotRepeatedInAZoneThatSleepsAgain(t *testing.T) {
	x, isle := newIsle(t)
	x.phase(zoneOf(isle, 21), wire.ZoneAwake, 1)
	x.sends("turn 1")
	x.phase(zoneOf(isle, 21), wire.ZoneAsleep, 0)
	x.refuse(x.newest(), wire.CodeConflict)
	x.sends()
	require.Equal(t, []string{"wake 21"}, x.Heard())
}

func TestHooksOfAParentWithoutAGoObjectAreAnswered(t *testing.T) {
	x := newIsleTest(t)
	e := x.entryLike("isle", do.New[Isle](), do.Location{})
	x.broken = true
	x.step(&wire.EnterAI{Entry: e})
	require.ErrorIs(t, x.reported(), do.ErrSchema)
	x.phase(do.Location{Parent: e.DO, Zone: 21}, wire.ZoneGenerating, 1)
	x.settles("turn 1 with a PlaceMark")
	require.Empty(t, x.Errs)
}

func TestMoveIntoASleepingZone(t *testing.T) {
	x, isle := newIsle(t, 21)
	crab := x.crab("crab", zoneOf(isle, 21))
	east := func() error { crab.Pos.X = 10; return x.a.Walk(&crab.Object) }

	var err error
	x.once(func(context.Context) error { err = east(); return err })
	require.ErrorIs(t, err, wire.CodeAsleep, "a tick tries again later")
	x.sends("hold isle [22]")
	require.Zero(t, crab.Pos.X)
	require.Empty(t, x.Errs)

	done := x.change(crab, east)
	x.sends("hold isle [22]")
	x.phase(zoneOf(isle, 22), wire.ZoneAwake, 0)
	x.settles("set crab Pos + move crab 22")
	require.NoError(t, *done)

	x.phase(zoneOf(isle, 22), wire.ZoneAsleep, 0)
	x.once(func(context.Context) error { err = crab.Move(zoneOf(isle, 22)); return err })
	require.NoError(t, err, "it is there already")
	x.sends()
}

// A child in another shard may arrive just as its parent is unloaded, and so stay in memory.
func TestChildThatHasStayedIsFoundWhenItsParentComesBack(t *testing.T) {
	x := newIsleTest(t)
	parent := x.entryLike("palm", do.New[Palm](), coretest.StreetAt)
	child := x.entryLike("nut", do.New[Palm](), do.Location{Parent: parent.DO})
	x.step(&wire.EnterAI{Entry: parent}, &wire.EnterAI{Entry: child}, &wire.Deleted{DO: parent.DO, Unloaded: true})
	require.Nil(t, x.a.Find(child.DO))
	parent.Version.Inc++
	x.step(&wire.EnterAI{Entry: parent})
	require.NotNil(t, x.a.Find(child.DO))
}

// The State has the database decide about such a write. What followed it there could not give way while the database is silent.
func TestWriteIsQueuedBehindOneThatTakesAnObjectOutOfAnotherShard(t *testing.T) {
	x := newIsleTest(t)
	x.step(shardOf(2))
	parent := x.entryLike("palm", do.New[Palm](), coretest.StreetAt)
	parent.DO = do.NewID(2, 1, 1)
	child := x.entryLike("nut", do.New[Palm](), do.Location{Parent: parent.DO})
	x.step(&wire.EnterAI{Entry: parent}, &wire.EnterAI{Entry: child})
	nut := x.a.Find(child.DO).(*Palm)
	x.change(nut, func() error { return nut.Move(coretest.StreetAt) })
	x.change(nut, func() error { return nut.Move(do.Location{Parent: coretest.Street, Zone: 21}) })
	x.sends("move nut 20")
	x.settles("move nut 21")
}

// A promoted standby learns late that a parent in another shard was unloaded, and unloads the children in its name.
func TestPersistentChildThatIsUnloadedLateIsNotLost(t *testing.T) {
	x := newIsleTest(t)
	for _, owner := range []do.Channel{{}, sailor} {
		require.Zero(t, x.a.ObjectsLost.Load())
		e := x.entryLike("palm", do.New[Palm](), coretest.StreetAt)
		e.Owner = owner
		x.from(do.ObjectChannel(coretest.Street), &wire.EnterAI{Entry: e}, &wire.Deleted{DO: e.DO, Unloaded: true})
	}
	require.EqualValues(t, 1, x.a.ObjectsLost.Load(), "a player's does not come back by itself")
}
