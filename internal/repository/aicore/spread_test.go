package aicore

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// eachCrab visits all crabs each 100 ms.
func (x *isleTest) eachCrab(fn func(ctx context.Context, c *CrabAI) error) *Timer {
	return TickEach(x.a, 2*period, func(ctx context.Context, c *CrabAI, _ time.Duration) error { return fn(ctx, c) })
}

// visitOnce is one period of eachCrab.
func (x *isleTest) visitOnce(fn func(ctx context.Context, c *CrabAI) error) {
	timer := x.eachCrab(fn)
	x.tick(int64(2 * period))
	x.a.StopTimer(timer)
}

// fourCrabs returns an AI with the crabs a to d, in the zones 1 to 4 of a meadow. Two are worth a part.
func fourCrabs(t *testing.T) (x *isleTest, meadow *Meadow, all []*CrabAI) {
	x = newIsleTest(t, func(c *Config) { c.PartLeast = 2 })
	meadow = x.meadow()
	for i, name := range []string{"a", "b", "c", "d"} {
		all = append(all, x.crab(name, zoneOf(meadow, do.Zone(i+1))))
	}
	return x, meadow, all
}

func TestSpreadTickVisitsEachObjectOncePerPeriod(t *testing.T) {
	x, meadow, all := fourCrabs(t)
	x.eachCrab(func(_ context.Context, c *CrabAI) error { x.Note("%s %d", x.name(c.ID()), x.ms()); return nil })
	next := func(want ...string) {
		t.Helper()
		x.wait(2 * period)
		require.ElementsMatch(t, want, x.Heard())
	}
	x.wait(period)
	next("a 100", "b 100", "c 100", "d 100")
	next("a 200", "b 200", "c 250", "d 250")

	require.NoError(t, errors.Join(all[0].Move(zoneOf(meadow, 4)), all[3].Move(zoneOf(meadow, 1))))
	x.settle()
	x.crab("e", zoneOf(meadow, 3))
	placed[Weed](x, "weed", zoneOf(meadow, 3))
	next("a 300", "b 300", "c 350", "d 350", "e 350")
	next("d 400", "b 400", "c 450", "a 450", "e 450")

	x.handOver(all[0])
	require.NoError(t, all[1].Delete())
	next("d 500", "c 550", "e 550")
	require.Empty(t, x.Errs)
}

func TestPartsOfASpreadTickSayWhichTheyAre(t *testing.T) {
	x, _, _ := fourCrabs(t)
	x.eachCrab(func(_ context.Context, c *CrabAI) error { c.Pos.Y++; return nil })
	var parts []string
	for range 5 {
		x.tick(int64(period))
		for _, b := range x.bodies() {
			each := b.(*wire.SetEach)
			parts = append(parts, fmt.Sprintf("%d sets in %d of %d, %s", len(each.Sets), each.Phase.Part, each.Phase.Parts, time.Duration(each.Phase.Step)))
			x.acceptEach(b)
		}
	}
	require.Equal(t, []string{"4 sets in 0 of 0, 0s", "2 sets in 0 of 2, 50ms", "2 sets in 1 of 2, 50ms"}, parts)
}

// Players see across the border of two parts, and so wait for the later one.
func TestOnlyALargeGridIsDividedIntoParts(t *testing.T) {
	for _, c := range []struct{ meadows, crabsEach, parts int }{{1, 6, 1}, {2, 6, 2}, {1, 9, 3}} {
		x := newIsleTest(t, func(c *Config) { c.PartLeast = 2 })
		for range c.meadows {
			meadow := x.meadow()
			for i := range c.crabsEach {
				x.crab("crab", zoneOf(meadow, threeCells.Start+do.Zone(i%3)))
			}
		}

		times := map[int64]bool{}
		x.eachCrab(func(context.Context, *CrabAI) error {
			times[x.a.Now()] = true
			return nil
		})
		for range 100 {
			x.tick(int64(2 * period / 10))
		}

		clear(times)
		for range 10 {
			x.tick(int64(2 * period / 10))
		}
		require.Len(t, times, c.parts, c)
	}
}

// Otherwise agents would write to a player for the steps, and again for the objects that enter and leave.
func TestAgentsGatherTheOnePartOfAGrid(t *testing.T) {
	x := newIsleTest(t, func(c *Config) { c.PartLeast = 2 })
	meadow := x.meadow()
	for i := range 4 {
		x.crab("crab", zoneOf(meadow, threeCells.Start+do.Zone(i%3)))
	}
	x.eachCrab(func(_ context.Context, c *CrabAI) error {
		c.Pos.Y += 0.1
		return nil
	})

	var last *wire.SetEach
	for range 3 {
		x.tick(int64(2 * period))
		last = x.one().(*wire.SetEach)
		x.acceptEach(last)
	}
	require.Len(t, last.Sets, 4)
	require.Equal(t, wire.Phase{Parts: 1, Step: uint32(2 * period)}, last.Phase)
}

func TestSpreadTickEndsWithItsLastLoop(t *testing.T) {
	x, _, _ := newCrab(t)
	loop := func(name string) *Timer {
		return x.eachCrab(func(context.Context, *CrabAI) error { x.Note("%s", name); return nil })
	}
	first, second := loop("first"), loop("second")
	x.wait(2 * period)
	x.a.StopTimer(first)
	x.wait(2 * period)
	x.a.StopTimer(second)
	x.wait(3 * time.Second)
	require.Equal(t, []string{"first", "second", "second"}, x.Heard())
	require.EqualValues(t, 2, x.a.TickCounts.Ticks.Load())
	require.Zero(t, x.a.Next())
}

func TestSpreadTickLeavesOutZonesThatSleep(t *testing.T) {
	x, isle := newIsle(t, 21)
	x.crab("asleep", zoneOf(isle, 20))
	x.crab("awake", zoneOf(isle, 21))
	x.visitOnce(func(_ context.Context, c *CrabAI) error { c.Pos.Y++; return x.a.Walk(&c.Object) })
	x.settles("set awake Pos")
}

func TestVisitThatFailsConcernsOnlyItsObject(t *testing.T) {
	for want, fail := range map[string]func(c *CrabAI) error{
		"not enough gold": func(*CrabAI) error { return errTooPoor },
		"oops":            func(*CrabAI) error { panic("oops") },
		"Crab.Mood":       func(c *CrabAI) error { c.Mood = 10; return nil },
	} {
		x, _, all := fourCrabs(t)
		x.visitOnce(func(_ context.Context, c *CrabAI) error {
			if c == all[1] {
				return fail(c)
			}
			c.Mood++
			return nil
		})
		x.settles("set a Mood", "set c Mood", "set d Mood")
		err := x.reported()
		require.ErrorContains(t, err, "of Crab "+all[1].ID().String())
		require.ErrorContains(t, err, want)
		require.Zero(t, all[1].Mood)
	}
}

func TestSpreadTickDoesNotSendAFailedHandlersChange(t *testing.T) {
	x, all := manyCrabs(t)
	x.fail(func() { all[0].Mood, all[1].Pearls = 1, 1 })
	x.visitOnce(func(context.Context, *CrabAI) error { return nil })
	x.sends()
	x.tick(coretest.Second)
	x.sends()
	require.Len(t, x.Errs, 2)
	require.ErrorContains(t, x.Errs[0], "undid a change of Mood")
	require.ErrorContains(t, x.Errs[1], "undid a change of Pearls")
	x.Errs = nil
	require.Equal(t, []int32{0, 0}, []int32{all[0].Mood, all[1].Pearls})
}
