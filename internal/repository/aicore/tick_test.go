package aicore

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

const period = 50 * time.Millisecond

// once runs fn as one tick, which has found all avatars.
func (x *aiTest) once(fn func(ctx context.Context) error) {
	timer := x.a.StartTicks(period, func(ctx context.Context, _ time.Duration) error {
		FindAll[coretest.AvatarAI](x.a)
		return fn(ctx)
	})
	x.tick(int64(period))
	x.a.StopTimer(timer)
}

// bodies returns what was sent.
func (x *aiTest) bodies() (list []wire.Body) {
	for _, m := range x.sent() {
		list = append(list, m.Body)
	}
	return list
}

// reported returns the only error that was reported since the last time.
func (x *aiTest) reported() error {
	x.t.Helper()
	require.Len(x.t, x.Errs, 1)
	err := x.Errs[0]
	x.Errs = nil
	return err
}

func (x *aiTest) refuse(b wire.Body, code wire.Code) {
	x.step(&wire.Failed{Context: b.Facts().Asked(), Of: b.Type(), DO: b.Facts().DO, Code: code})
}

func (x *aiTest) deleted(id do.ID) {
	x.step(&wire.Deleted{DO: id, Version: do.Version{Inc: 1, N: 1000}})
}

func (x *aiTest) requireSet(b wire.Body, a *coretest.AvatarAI, kv ...any) {
	x.t.Helper()
	require.IsType(x.t, &wire.SetFields{}, b)
	require.Equal(x.t, a.ID(), b.(*wire.SetFields).DO)
	require.Equal(x.t, coretest.Values(x.t, x.class, kv...), b.(*wire.SetFields).Fields)
}

func TestTickSendsEachObjectByItself(t *testing.T) {
	x, all := crowded(t, 3)
	x.once(func(context.Context) error {
		all[0].HP, all[1].HP, all[2].HP = 10, 11, 12
		return nil
	})
	sent := map[do.ID]wire.Body{}
	for _, b := range x.bodies() {
		sent[b.Facts().DO] = b
	}
	require.Len(t, sent, 3)
	x.requireSet(sent[all[2].ID()], all[2], "HP", 12)

	x.deleted(all[0].ID())
	x.refuse(sent[all[0].ID()], wire.CodeNoObject)
	require.Empty(t, x.Errs, "an object that went is skipped")
	x.refuse(sent[all[1].ID()], wire.CodeConflict)
	require.ErrorContains(t, x.reported(), "Avatar "+all[1].ID().String()+" {HP}")
	x.accept(sent[all[2].ID()])
	require.Equal(t, []int16{100, 12}, []int16{all[1].HP, all[2].HP})
	require.Empty(t, x.sent(), "a tick does not run again")
}

func TestTickLosesOnlyTheObjectWithARefusedValue(t *testing.T) {
	x, all := crowded(t, 2)
	x.a.StartTicks(period, func(context.Context, time.Duration) error {
		for _, a := range FindAll[coretest.AvatarAI](x.a) {
			a.Look++
		}
		all[0].HP = 101
		return nil
	})
	ticks := func(n int) {
		for range n {
			x.tick(int64(period))
			x.requireSet(x.accept(x.one()), all[1], "Look", int(all[1].Look))
		}
	}
	ticks(200)
	require.Equal(t, []uint16{0, 200}, []uint16{all[0].Look, all[1].Look})
	err := x.reported()
	require.ErrorContains(t, err, "Avatar.HP of "+all[0].ID().String())
	ticks(1)
	require.ErrorContains(t, x.reported(), "199 like it", "the log has it every 10 s")
}

func TestTickWaitsForTheWritesOfTheLastOne(t *testing.T) {
	x, _ := crowded(t, 1)
	writing, steps := true, []time.Duration(nil)
	x.a.Config.Writing = func() bool { return writing }
	x.a.StartTicks(period, func(_ context.Context, dt time.Duration) error { steps = append(steps, dt); return nil })
	x.tick(int64(period))
	require.Empty(t, steps)
	writing = false
	x.tick(int64(period / 2))
	x.tick(int64(period / 2))
	require.Equal(t, []time.Duration{period, period}, steps, "it keeps its phase")
	writing = true
	for range 3 {
		x.tick(int64(period))
	}
	require.Equal(t, []time.Duration{period, period, 3 * period}, steps, "it waits for two periods at most")
}

func TestTickIsNotUndoneByItsError(t *testing.T) {
	for want, end := range map[error]func() error{
		errTooPoor:          func() error { return errTooPoor },
		repository.ErrPanic: func() error { panic("oops") },
	} {
		x, all := crowded(t, 1)
		x.once(func(context.Context) error { all[0].HP = 5; return end() })
		x.requireSet(x.one(), all[0], "HP", 5)
		require.ErrorIs(t, x.reported(), want)
	}
}

func TestTickCannotMakeGold(t *testing.T) {
	for name, then := range map[string]func(a *coretest.AvatarAI) error{
		"assign":          func(*coretest.AvatarAI) error { return nil },
		"save":            func(a *coretest.AvatarAI) error { return a.Save() },
		"ignore an error": func(a *coretest.AvatarAI) error { _ = a.Save(); return nil },
		"move":            func(a *coretest.AvatarAI) error { return a.Move(do.Location{Parent: coretest.Street, Zone: 7}) },
		"send":            func(a *coretest.AvatarAI) error { return a.Say.Send("rich") },
		"delete":          func(a *coretest.AvatarAI) error { return a.Delete() },
	} {
		x, all := crowded(t, 1)
		x.once(func(context.Context) error {
			all[0].Gold, all[0].HP = 5, 5
			return then(all[0])
		})
		require.Empty(t, x.sent(), name)
		require.Zero(t, all[0].Gold, name)
		require.EqualValues(t, 100, all[0].HP, name)
		err := x.reported()
		require.ErrorIs(t, err, ErrTick, name)
		require.ErrorContains(t, err, "Avatar.Gold of "+all[0].ID().String(), name)
		require.ErrorContains(t, err, "inside ai.Atomic(ctx, func", name)
	}
}

func TestTickCannotWait(t *testing.T) {
	x, all := crowded(t, 1)
	var errs []error
	waits := func(ctx context.Context) error {
		_, stored := x.a.Stored(ctx, do.New[coretest.AvatarAI](), Place{})
		errs = append(errs, stored, x.a.Sleep(ctx, time.Second), all[0].Commit(ctx), x.a.Unload(ctx, all[0].ID()),
			x.a.Transact(ctx, func() error { all[0].Gold++; return nil }, []*do.Object{&all[0].Object}))
		return nil
	}
	x.once(func(ctx context.Context) error { return errors.Join(waits(ctx), Atomic(ctx, waits)) })
	require.Len(t, errs, 10)
	for _, err := range errs {
		require.ErrorIs(t, err, ErrTick)
		require.ErrorContains(t, err, "repo.Do(")
	}
	require.Empty(t, x.sent())
}

func TestAtomicInATickIsOneBundle(t *testing.T) {
	x, all := crowded(t, 2)
	hero, rat := all[0], all[1]
	x.once(func(ctx context.Context) error {
		hero.Look = 1
		err := Atomic(ctx, func(context.Context) error { hero.Gold += 5; return rat.Delete() })
		hero.Look = 2
		return err
	})
	sent := x.bodies()
	require.Len(t, sent, 3)
	x.requireSet(sent[0], hero, "Look", 1)
	require.Len(t, sent[1].(*wire.Bundle).Ops, 2)
	x.requireSet(sent[2], hero, "Look", 2)

	x.accept(sent[0])
	x.refuse(sent[1], wire.CodeConflict)
	x.accept(sent[2])
	require.ErrorIs(t, x.reported(), wire.CodeConflict)
	require.Zero(t, hero.Gold)
	require.EqualValues(t, 2, hero.Look)
	require.Same(t, rat, x.a.Find(rat.ID()))
	require.Empty(t, x.sent())
}

func TestFailedAtomicUndoesOnlyItsOwnChanges(t *testing.T) {
	for name, end := range map[string]func(a *coretest.AvatarAI) error{
		"error": func(*coretest.AvatarAI) error { return errTooPoor },
		"value": func(a *coretest.AvatarAI) error { a.HP = -1; return nil },
		"panic": func(*coretest.AvatarAI) error { panic("oops") },
	} {
		for _, inTick := range []bool{true, false} {
			x, all := crowded(t, 2)
			hero, rat, loot := all[0], all[1], do.New[coretest.AvatarAI]()
			var failed bool
			fn := func(ctx context.Context) error {
				x.a.Find(hero.ID()).(*coretest.AvatarAI).HP = 50
				defer func() { failed = recover() != nil || failed }()
				failed = nil != Atomic(ctx, func(context.Context) error {
					hero.Gold, hero.HP = 5, 60
					return errors.Join(hero.Save(), rat.Delete(), x.a.Create(loot, Place{}), end(hero))
				})
				return nil
			}
			if inTick {
				x.once(fn)
			} else {
				x.do(fn)
			}
			require.True(t, failed, name)
			x.requireSet(x.one(), hero, "HP", 50)
			require.Zero(t, hero.Gold, name)
			require.EqualValues(t, 50, hero.HP, name)
			require.NotNil(t, x.a.Find(rat.ID()), name)
			require.Nil(t, x.a.Find(loot.ID()), name)
		}
	}
	require.ErrorIs(t, Atomic(t.Context(), nil), loop.ErrNoHandler)
}

func TestAtomicInAHandlerLeavesWithTheRest(t *testing.T) {
	x, all := crowded(t, 1)
	result := x.do(func(ctx context.Context) error {
		return errors.Join(Atomic(ctx, func(context.Context) error { all[0].Gold++; return all[0].Save() }), errTooPoor)
	})
	require.ErrorIs(t, *result, errTooPoor)
	require.Empty(t, x.sent())
	require.Zero(t, all[0].Gold)
}

func TestTickKeepsTheOrderOfMovesAndDeletions(t *testing.T) {
	x, all := crowded(t, 2)
	hero, dungeon := all[0], all[1]
	x.once(func(context.Context) error {
		dungeon.HP = 1
		return errors.Join(dungeon.Save(), hero.Move(do.Location{Parent: coretest.Street, Zone: 7}), dungeon.Delete())
	})
	sent := x.bodies()
	require.Len(t, sent, 3)
	require.IsType(t, &wire.SetLocation{}, sent[1])
	require.IsType(t, &wire.DeleteRAM{}, sent[2])
}

func TestTicksBuildNoBacklog(t *testing.T) {
	x, all := crowded(t, 1)
	hero := all[0]
	x.a.StartTicks(period, func(context.Context, time.Duration) error {
		x.a.Find(hero.ID())
		if hero.Look++; hero.Look == 500 {
			hero.HP = 7
		}
		return nil
	})
	for range 1000 {
		x.tick(int64(period))
	}
	sent := x.bodies()
	require.Len(t, sent, 5, "of 250 ms")
	x.accept(sent...)
	require.EqualValues(t, 1000, hero.Look)
	last := x.one()
	x.requireSet(last, hero, "HP", 7, "Look", 1000)
	x.refuse(last, wire.CodeConflict)
	require.Equal(t, []int{100, 5}, []int{int(hero.HP), int(hero.Look)}, "all that was held is undone")
	require.Empty(t, x.a.Objects[hero.ID()].Pending)
}

// stalled returns avatars whose State has not answered a tick for a second.
func stalled(t *testing.T, n int) (*aiTest, []*coretest.AvatarAI) {
	x, all := crowded(t, n)
	x.once(func(context.Context) error { all[0].Look++; return nil })
	x.sent()
	x.pass(1)
	return x, all
}

func TestNothingOvertakesWhatATickHasHeld(t *testing.T) {
	x, all := stalled(t, 2)
	x.once(func(context.Context) error { all[0].HP = 1; return nil })
	require.Empty(t, x.sent())
	x.do(func(context.Context) error { x.a.Find(all[0].ID()).(*coretest.AvatarAI).HP++; return nil })
	sent := x.bodies()
	require.Len(t, sent, 2)
	x.requireSet(sent[0], all[0], "HP", 1)
	x.requireSet(sent[1], all[0], "HP", 2)

	x.once(func(context.Context) error { return all[0].Move(do.Location{Parent: coretest.Street, Zone: 7}) })
	require.Empty(t, x.sent())
	x.do(func(context.Context) error { return all[1].Delete() })
	require.IsType(t, &wire.SetLocation{}, x.bodies()[0], "the move may take it out of what is deleted")

	x.once(func(context.Context) error { all[0].HP = 3; return nil })
	x.a.Close()
	x.requireSet(x.one(), all[0], "HP", 3)
}

func TestHeldEventsAreNotLost(t *testing.T) {
	x, all := stalled(t, 1)
	for range 100 {
		x.once(func(context.Context) error { return all[0].Say.Send("ho") })
	}
	x.a.Close()
	events := 0
	for _, b := range x.bodies() {
		require.LessOrEqual(t, len(b.(*wire.Bundle).Ops), 65)
		events += len(b.(*wire.Bundle).Ops)
	}
	require.Equal(t, 100, events)
}

func TestWhatATickHasHeldIsLostWithTheLink(t *testing.T) {
	x, all := stalled(t, 1)
	x.once(func(context.Context) error { all[0].HP = 1; return nil })
	x.step(lostLink)
	require.EqualValues(t, 100, all[0].HP)
	x.once(func(context.Context) error { all[0].HP = 2; return nil })
	require.EqualValues(t, 100, all[0].HP)
	for _, b := range x.bodies() {
		require.NotEqual(t, wire.TypeSetFields, b.Type())
	}
}

func TestTickDoesNotWaitForAnObjectInDoubt(t *testing.T) {
	x := newAITest(t)
	a, b, other := x.stored("Flippy"), x.stored("Duke"), x.made("Rat", Place{})
	_, transaction := x.trade(a, b)
	var paid error
	x.once(func(ctx context.Context) error {
		a.Look, other.Look = 1, 1
		paid = Atomic(ctx, func(context.Context) error { a.Name, other.Gold = "Rich", 1; return nil })
		return nil
	})
	require.ErrorIs(t, paid, wire.CodeConflict)
	x.requireSet(x.one(), other, "Look", 1)
	x.step(&wire.Done{Context: transaction.Context})
	x.requireSet(x.one(), a, "Look", 1)
}

func TestLateTicksAreCountedAndNotMadeUpFor(t *testing.T) {
	x := newAITest(t)
	var dts []time.Duration
	x.a.StartTicks(period, func(_ context.Context, dt time.Duration) error { dts = append(dts, dt); return nil })
	for _, ms := range []time.Duration{50, 70, 30, 1020, 29, 1} {
		x.tick(int64(ms * time.Millisecond))
	}
	require.Equal(t, []time.Duration{period, period, period, 20 * period, period}, dts)
	require.Equal(t, []uint64{5, 1}, []uint64{x.a.TickCounts.Ticks.Load(), x.a.TickCounts.Late.Load()})
	for range 200 {
		x.tick(int64(period))
	}
	x.tick(coretest.Second)
	require.Empty(t, x.Errs, "single stalls are only counted")
	for range 500 {
		x.tick(int64(2 * period))
	}
	require.ErrorIs(t, x.reported(), ErrLate, "once a minute")
}

func TestHandlerRunsAgainWhenAnObjectWent(t *testing.T) {
	x, all := crowded(t, 7)
	result := x.do(func(context.Context) error {
		for _, a := range FindAll[coretest.AvatarAI](x.a) {
			a.Gold++
		}
		return nil
	})
	for _, gone := range all[:5] { // more often than after conflicts
		b := x.one()
		x.deleted(gone.ID())
		x.refuse(b, wire.CodeNoObject)
	}
	x.accept(x.one())
	require.NoError(t, *result)
	require.Equal(t, []int64{1, 1}, []int64{all[5].Gold, all[6].Gold})
}

func TestRunsOfEveryDoNotPileUp(t *testing.T) {
	x, all := crowded(t, 1)
	runs, sleepers := 0, 0
	x.a.Every(period, func(context.Context) error { runs++; return nil }).For(&all[0].Object)
	x.a.Every(period, func(ctx context.Context) error { sleepers++; return x.a.Sleep(ctx, time.Minute) })
	require.NoError(t, all[0].Delete())
	for range 100 {
		x.tick(int64(period))
	}
	require.Zero(t, runs, "it waits for the outcome of the deletion")
	x.refuse(x.one(), wire.CodeDenied)
	require.Equal(t, 1, runs)
	x.tick(int64(period))
	require.Equal(t, 2, runs)
	require.Equal(t, 101, sleepers, "a run that waits by itself does not hold up the next")
}

func TestTimersEndWithTheirObject(t *testing.T) {
	x, all := crowded(t, 1)
	rat, runs := all[0], 0
	count := func(context.Context) error { runs++; return nil }
	x.a.After(period, func(context.Context) error { rat.Gold++; return nil }).For(&rat.Object)
	x.a.After(time.Hour, count).For(&rat.Object)
	x.a.Every(period, count).For(&rat.Object)
	x.a.StartTicks(period, func(ctx context.Context, _ time.Duration) error { return count(ctx) }).For(&rat.Object)
	x.tick(int64(period))
	set := x.accept(x.one()).(*wire.SetFields)
	require.Equal(t, coretest.Values(t, x.class, "Gold", 1), set.Fields, "it need not name its object")
	require.Equal(t, 2, runs)

	x.step(&wire.ChangingAI{DO: rat.ID(), Old: x.a.Channel(), New: do.AI(do.WellKnown(7)), Version: do.Version{Inc: 1, N: 9}})
	x.tick(int64(period))
	require.Equal(t, 2, runs, "it is still the owner, but another AI runs the object")

	x.deleted(rat.ID())
	x.a.After(time.Hour, count).For(&rat.Object)
	x.pass(5)
	require.Equal(t, 2, runs)
	require.Zero(t, x.a.Next())
}

// acceptEach answers all sets of a tick.
func (x *aiTest) acceptEach(b wire.Body) {
	done := &wire.DoneEach{}
	for _, set := range b.(*wire.SetEach).Sets {
		v := x.a.Objects[set.DO].Version
		v.N++
		done.Sets = append(done.Sets, wire.SetDone{Context: set.Context, Version: v})
	}
	x.step(done)
}

func TestTickIsOneMessageForEachState(t *testing.T) {
	x, purse, door, far := twoShards(t)
	var kept []*wire.SetEach
	for hp := range int16(3) {
		x.once(func(context.Context) error {
			purse.HP, door.HP, far.HP = hp, hp+10, hp+20
			return nil
		})
		sent := x.bodies()
		require.Len(t, sent, 2)
		for _, b := range sent {
			kept = append(kept, b.(*wire.SetEach))
			x.acceptEach(b)
		}
		require.True(t, x.a.Quiet())
	}
	got := map[do.ID][]fields.Map{}
	for _, b := range kept {
		for _, set := range b.Sets {
			got[set.DO] = append(got[set.DO], set.Fields)
		}
	}
	for i, a := range []*coretest.AvatarAI{purse, door, far} {
		for hp, values := range got[a.ID()] {
			require.Equal(t, coretest.Values(t, x.class, "HP", hp+10*i), values, "later ticks do not change what was sent")
		}
		require.Len(t, got[a.ID()], 3)
	}
}

func TestOneSetOfATickIsRefusedAlone(t *testing.T) {
	x, purse, door, _ := twoShards(t)
	for hp := range int16(2) { // the second tick uses the memory of the first
		x.once(func(context.Context) error { purse.HP, door.HP = hp+1, hp+1; return nil })
		b := x.one().(*wire.SetEach)
		if hp == 1 {
			i := slices.IndexFunc(b.Sets, func(set wire.Set) bool { return set.DO == door.ID() })
			x.refuse(b.Sets[i].Alone(do.Channel{}).Body, wire.CodeConflict)
			b = &wire.SetEach{Sets: []wire.Set{b.Sets[1-i]}}
		}
		x.acceptEach(b)
	}
	require.Equal(t, []int16{2, 1}, []int16{purse.HP, door.HP})
	require.ErrorContains(t, x.reported(), door.ID().String())
}

func TestSetsOfATickDoNotOvertakeItsMoves(t *testing.T) {
	x, purse, door, _ := twoShards(t)
	x.once(func(context.Context) error {
		purse.HP = 1
		err := errors.Join(purse.Save(), door.Move(do.Location{Parent: purse.ID(), Zone: 1}))
		for _, a := range FindAll[coretest.AvatarAI](x.a) {
			a.Look++
		}
		return err
	})
	var types []string
	for _, b := range x.bodies() {
		types = append(types, b.Type().String())
	}
	require.Equal(t, []string{"SetEach", "Bundle", "SetEach"}, types)
}

func TestTickAllocatesNothingForEachObject(t *testing.T) {
	x, all := crowded(t, 1000)
	x.step(shardOf(1))
	x.a.StartTicks(period, func(context.Context, time.Duration) error {
		for _, a := range FindAll[coretest.AvatarAI](x.a) {
			a.Look++
		}
		return nil
	})
	tick := func() {
		x.tick(int64(period))
		x.acceptEach(x.one())
	}
	tick()
	require.Less(t, testing.AllocsPerRun(5, tick), float64(len(all))/5)
}
