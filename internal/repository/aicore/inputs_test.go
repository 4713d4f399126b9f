package aicore

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// press sends an object its owner's inputs, from a number on.
func (x *isleTest) press(id do.ID, first uint64, inputs ...int64) {
	b := fields.AppendArrayHeader(fields.AppendUint(fields.AppendArrayHeader(nil, 2), first), len(inputs))
	for _, by := range inputs {
		b = fields.AppendInt(fields.AppendArrayHeader(b, 1), by)
	}
	x.update(sailor, id, "Helm", b)
}

// newBoat returns an AI with a boat at X = 0 in a zone of a meadow.
func newBoat(t *testing.T, z do.Zone, edit ...func(*Config)) (*isleTest, *BoatAI) {
	x := newIsleTest(t, edit...)
	return x, placed[BoatAI](x, "boat", zoneOf(x.meadow(), z))
}

// openSea is a zone that is no cell of the grid.
const openSea = 5

func TestInputsAreUsedInOrderAndNoFasterThanTheirRate(t *testing.T) {
	x, boat := newBoat(t, openSea)
	x.steer = func(ctx context.Context, _ *BoatAI, in helm) error {
		require.Equal(t, sailor, CallerOf(ctx).Channel)
		x.Note("%d at %d", in.By, x.ms())
		return nil
	}
	x.press(boat.ID(), 1, 1, 2, 3)
	x.press(boat.ID(), 2, 2, 3, 4)
	x.wait(2 * time.Second)
	require.Equal(t, []string{"1 at 0", "2 at 0", "3 at 100", "4 at 200"}, x.Heard())
	require.Equal(t, hull{X: 10, Input: 4}, boat.Body)

	x.press(boat.ID(), 5, slices.Repeat([]int64{1}, 20)...)
	require.Len(t, x.Heard(), 6, "half a second is saved up")
	require.Empty(t, x.Errs)
}

func TestInputsThatWereUndoneDoNotCountAgain(t *testing.T) {
	x, boat := newBoat(t, openSea)
	x.press(boat.ID(), 1, 1, 1)
	x.sends("set boat Body", "set boat Body")
	x.refuse(x.open[0], wire.CodeConflict)
	x.settle()
	require.Equal(t, hull{X: 2, Input: 2}, boat.Body)

	// A client gains nothing by leaving out numbers, and sending them later.
	x.wait(100 * time.Millisecond)
	x.press(boat.ID(), 5, 1)
	x.sends("set boat Body")
	x.press(boat.ID(), 3, 1, 1, 1)
	x.refuse(x.newest(), wire.CodeConflict)
	x.settles()
	require.Equal(t, hull{X: 2, Input: 2}, boat.Body)
	x.wait(100 * time.Millisecond)
	require.Equal(t, hull{X: 3, Input: 3}, boat.Body)
}

func TestInputWhoseHandlerFailsIsUsedWithoutAnEffect(t *testing.T) {
	x, boat := newBoat(t, openSea)
	x.steer = func(_ context.Context, _ *BoatAI, in helm) error {
		if in.By == 3 {
			return errTooPoor
		}
		return nil
	}
	x.press(boat.ID(), 1, 3, 1)
	x.settles("set boat Body", "set boat Body")
	require.Equal(t, hull{X: 1, Input: 2}, boat.Body)
	err := x.reported()
	require.ErrorIs(t, err, errTooPoor)
	require.ErrorContains(t, err, "OnHelm of Boat "+boat.ID().String())
}

func TestInputThatKeepsBeingRefusedWaitsForAPeriod(t *testing.T) {
	for code, want := range map[wire.Code]struct {
		reports int
		x       float32
	}{
		wire.CodeConflict: {0, 1},
		wire.CodeDenied:   {2, 0}, // the second try only sets its number
	} {
		x, boat := newBoat(t, openSea)
		x.press(boat.ID(), 1, 1)
		for tries := 1; len(x.lines()) > 0; tries++ {
			require.Less(t, tries, 10, code)
			x.refuse(x.newest(), code)
		}
		require.Len(t, x.Errs, want.reports, code)
		require.Empty(t, x.wait(period))
		require.Equal(t, []string{"set boat Body"}, x.wait(period))
		require.Equal(t, hull{X: want.x, Input: 1}, boat.Body, code)
	}
}

func TestInputBeyondTheGamesLimitHasNoEffect(t *testing.T) {
	x, boat := newBoat(t, openSea)
	raft := placed[Raft](x, "raft", boat.Location())
	x.press(boat.ID(), 1, 78, 77)
	x.press(raft.ID(), 1, 78, 77)
	require.Equal(t, hull{X: 77, Input: 2}, boat.Body)
	require.Equal(t, []helm{{77}}, slices.Collect(raft.Helm.Take()))
}

func TestStepsCrossCellsAndStopAtTheEdge(t *testing.T) {
	x, boat := newBoat(t, 21, inDevMode)
	x.press(boat.ID(), 1, 6, 6)
	x.settles("set boat Body", "set boat Body + move boat 22")
	x.press(boat.ID(), 3, make([]int64, 12)...)
	x.wait(1200 * time.Millisecond)

	x.press(boat.ID(), 15, slices.Repeat([]int64{6}, 11)...)
	x.wait(time.Second)
	require.Equal(t, hull{X: 12, Input: 24}, boat.Body)
	require.Empty(t, x.advice)
	x.wait(time.Second)
	require.Len(t, x.advice, 1, "after more than a second at the edge")
	require.Contains(t, x.advice[0], "clamp the position in OnHelm")
	require.Empty(t, x.Errs)

	x.steer = func(_ context.Context, b *BoatAI, _ helm) error { b.Body.Y = notANumber; return nil }
	x.press(boat.ID(), 26, 0)
	require.ErrorContains(t, x.reported(), "a position must be finite")
	require.Equal(t, hull{X: 12, Input: 26}, boat.Body)
}

func TestAdviceIsOnlyForStepsThatKeepLeavingTheGrid(t *testing.T) {
	x, boat := newBoat(t, 21, inDevMode)
	x.press(boat.ID(), 1, slices.Repeat([]int64{50, 0}, 12)...)
	x.wait(2500 * time.Millisecond)
	require.Equal(t, hull{Input: 24}, boat.Body)
	require.Empty(t, x.advice)
}

func TestStepMayDeleteItsObject(t *testing.T) {
	x, boat := newBoat(t, 21)
	x.steer = func(_ context.Context, b *BoatAI, _ helm) error { return b.Delete() }
	x.press(boat.ID(), 1, 1, 1)
	x.settles("set boat Body + delete boat")
	require.Empty(t, x.Errs)
}

func TestPositionThatIsNotFiniteContinuesFromItsCell(t *testing.T) {
	x := newIsleTest(t)
	meadow := x.meadow()
	lost := func(b *BoatAI) { b.Body = hull{X: notANumber, Y: 2} }
	boat := placed(x, "boat", zoneOf(meadow, openSea), lost)
	require.NoError(t, boat.Move(zoneOf(meadow, 22)))
	x.settle()
	x.press(boat.ID(), 1, 1)
	x.settles("set boat Body")
	require.Equal(t, hull{X: 11, Y: 2, Input: 1}, boat.Body)
	require.ErrorContains(t, x.reported(), "was NaN, 2, so it continues from the middle of its cell")

	adrift := placed(x, "adrift", zoneOf(meadow, openSea), lost)
	x.press(adrift.ID(), 1, 1)
	x.settle()
	raft := placed(x, "raft", zoneOf(meadow, 22), func(r *Raft) { r.Body.X = notANumber })
	x.press(raft.ID(), 1, 1)
	require.Len(t, slices.Collect(raft.Helm.Take()), 1)
	require.Empty(t, x.Errs, "one has no cell, and the other no position")
}

func TestGameLoopTakesTheInputsThatAreDue(t *testing.T) {
	x := newIsleTest(t)
	raft := placed[Raft](x, "raft", coretest.StreetAt)
	row := func(context.Context) error {
		for in := range raft.Helm.Take() {
			raft.Body.X += float32(in.By)
		}
		return nil
	}
	x.press(raft.ID(), 1, 1, 2, 3, 4, 5)
	x.sends()
	x.once(row)
	x.settles("InputsWait raft", "set raft Body")
	require.Equal(t, hull{X: 3, Input: 2}, raft.Body)
	x.once(row)
	x.settles("set raft Body")
	require.Equal(t, hull{X: 6, Input: 3}, raft.Body)

	x.tick(coretest.Second)
	require.NoError(t, raft.Delete())
	x.sends("delete raft")
	require.Empty(t, slices.Collect(raft.Helm.Take()), "it is being deleted")
	x.refuse(x.newest(), wire.CodeDenied)
	x.handOver(raft)
	require.Empty(t, slices.Collect(raft.Helm.Take()), "they are the next AI's")
}

func TestInputsWaitForAnAIThatCanUseThem(t *testing.T) {
	x, boat := newBoat(t, openSea)
	e := x.entryLike("wreck", do.New[Boat](), boat.Location())
	x.broken = true
	x.step(&wire.EnterAI{Entry: e})
	x.reported()
	x.press(e.DO, 1, 1)

	x.handOver(boat)
	x.press(boat.ID(), 1, 1)
	require.Empty(t, x.wait(time.Second))
	require.Zero(t, boat.Body)
	require.Empty(t, x.Errs)
}

// stepsWithin returns when the balloon makes steps.
func (x *isleTest) stepsWithin(d time.Duration) []int {
	x.wait(d)
	steps := x.steps
	x.steps = nil
	return steps
}

func TestStepsWithoutInputLeaveRoomForInputsThatAreLate(t *testing.T) {
	x := newIsleTest(t)
	balloon := placed(x, "balloon", coretest.StreetAt, func(b *BalloonAI) { b.Lift = 1 })
	require.Equal(t, []int{150, 250, 350, 450}, x.stepsWithin(500*time.Millisecond))
	require.Zero(t, balloon.Body.Input, "they have no numbers")

	x.press(balloon.ID(), 1, 5)
	require.Equal(t, []int{500, 1000, 1000, 1000, 1000, 1050, 1150}, x.stepsWithin(700*time.Millisecond), "none is lost")
	require.EqualValues(t, 4+5+7, balloon.Body.Height)
	require.Empty(t, x.Errs)
}

func TestObjectRestsUntilOneOfItsFieldsChanges(t *testing.T) {
	x := newIsleTest(t)
	balloon := placed[BalloonAI](x, "balloon", coretest.StreetAt)
	require.Equal(t, []int{150}, x.stepsWithin(2*time.Second), "a new timestamp is no change")

	x.change(balloon, func() error { balloon.Body.Height = 7; return nil })
	require.Equal(t, []int{2000}, x.stepsWithin(time.Second), "the steps that it has slept through are not made up for")

	x.change(balloon, func() error { balloon.Lift = 1; return nil })
	require.Equal(t, []int{3000, 3100, 3200}, x.stepsWithin(200*time.Millisecond))

	x.tick(int64(2 * period))
	x.sends("set balloon Body")
	x.refuse(x.newest(), wire.CodeDenied)
	require.ErrorIs(t, x.reported(), wire.CodeDenied)
	require.Equal(t, []int{3300}, x.stepsWithin(time.Second), "a step that fails is not tried again")
}

func TestGameLoopTakesStepsWithoutInput(t *testing.T) {
	x := newIsleTest(t)
	kite := placed[Kite](x, "kite", coretest.StreetAt)
	x.tick(2 * coretest.Second)
	x.once(func(context.Context) error {
		for in := range kite.Helm.Take() {
			kite.Body.Height += 1 + int32(in.By)
		}
		return nil
	})
	x.settles("set kite Body")
	require.EqualValues(t, 6, kite.Body.Height, "as many are saved up as of inputs")
}
