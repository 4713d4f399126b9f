package aicore

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// twoShards is an AI that knows that the partitions 1 and 2 share a State, and that 3 is in another one, with an object in each.
func twoShards(t *testing.T) (x *aiTest, purse, door, far *coretest.AvatarAI) {
	x = newAITest(t)
	x.step(shardOf(1, 2), shardOf(3))
	return x, x.made("Purse", Place{Partition: 1}), x.made("Door", Place{Partition: 2}), x.made("Far", Place{Partition: 3})
}

func (x *aiTest) find(a *coretest.AvatarAI) *coretest.AvatarAI {
	return x.a.Find(a.ID()).(*coretest.AvatarAI)
}

func (x *aiTest) refuseWith(code wire.Code, b wire.Body) {
	x.step(&wire.Failed{Context: b.Facts().Context, Of: b.Type(), DO: b.Facts().DO, Code: code})
}

// A handler that has only read a key does not open the door if the key is refused, however often that happens.
func TestHandlerRunsAgainIfWhatItReadIsRefused(t *testing.T) {
	x, purse, door, _ := twoShards(t)
	granted := x.do(func(context.Context) error { x.find(purse).Gold = 1; return nil })
	runs := 0
	opened := x.do(func(context.Context) error {
		if runs++; x.find(purse).Gold > 0 {
			x.find(door).HP = 1
		}
		return nil
	})
	for range 3 {
		out := x.sent()
		require.Len(t, out, 2, "neither waits, and they keep their order")
		grant := out[0].Body
		require.Equal(t, []wire.Earlier{{DO: purse.ID(), Context: grant.Facts().Context}}, out[1].Body.(*wire.Bundle).After)
		x.refuseWith(wire.CodeConflict, grant)
		x.refuseWith(wire.CodeConflict, out[1].Body)
	}
	require.ErrorIs(t, *granted, wire.CodeConflict)
	require.NoError(t, *opened)
	require.Equal(t, 4, runs)
	require.EqualValues(t, 100, door.HP)
	require.Empty(t, x.sent())
	require.True(t, x.a.Quiet())
}

func TestRefusedValueGoesWhileAnEarlierWriteIsOpen(t *testing.T) {
	x, purse, _, _ := twoShards(t)
	x.do(func(ctx context.Context) error { x.find(purse).Gold = 1; return purse.Commit(ctx) })
	x.one()
	x.do(func(context.Context) error { x.find(purse).Gold = 2; return nil })
	x.refuseWith(wire.CodeDenied, x.one())
	require.EqualValues(t, 1, purse.Gold)
}

// The answer to a commit waits for the database, so later moves are settled first.
func TestRefusedMoveGoesBackToTheLastOneAndNotToAnOpenCommit(t *testing.T) {
	x, purse, _, _ := twoShards(t)
	zone := func(z do.Zone) do.Location { return do.Location{Parent: coretest.Street, Zone: z} }
	x.do(func(ctx context.Context) error { return errors.Join(purse.Move(zone(1)), purse.Commit(ctx)) })
	x.one()
	x.do(func(context.Context) error { return purse.Move(zone(2)) })
	x.accept(x.one())
	x.do(func(context.Context) error { return purse.Move(zone(3)) })
	x.refuseWith(wire.CodeDenied, x.one())
	require.Equal(t, zone(2), purse.Location())
}

// Two refusals come before any handler runs, that of the later call first.
func TestCallsOfAnObjectRunAgainInTheirOrder(t *testing.T) {
	x, purse, _, far := twoShards(t)
	other := x.made("Other", Place{Partition: 3})
	var sets []wire.Body
	for _, a := range []*coretest.AvatarAI{far, other} {
		x.do(func(context.Context) error { x.find(a).Gold = 1; return nil })
		sets = append(sets, x.one())
	}
	var ran []string
	x.Buy = func(_ context.Context, a *coretest.AvatarAI, o coretest.Order) (coretest.Receipt, error) {
		a.HP -= 1 + int16(x.find(map[string]*coretest.AvatarAI{"first": far, "second": other}[o.Item]).Gold)
		ran = append(ran, o.Item)
		return coretest.Receipt{}, nil
	}
	x.step(x.call(purse, 1, "first"), x.call(purse, 2, "second"))
	x.a.Scheduler.Paused = true
	x.refuseWith(wire.CodeDenied, sets[1])
	x.refuseWith(wire.CodeDenied, sets[0])
	x.a.Scheduler.Release()
	x.tick(1)
	require.Equal(t, []string{"first", "second", "first", "second"}, ran)
}

func TestErrorThatWasDrawnFromARefusedWriteIsNotTold(t *testing.T) {
	x, purse, _, _ := twoShards(t)
	x.do(func(context.Context) error { x.find(purse).Gold = -1; return nil })
	result := x.do(func(context.Context) error {
		if x.find(purse).Gold < 0 {
			return errors.New("too poor")
		}
		return nil
	})
	require.ErrorIs(t, *result, coretest.ErrPending)
	x.refuseWith(wire.CodeDenied, x.one())
	require.NoError(t, *result)
}

// The second handler changes what the first has only read. It stays behind that one, in another shard too. A third one passes.
func TestChangeDoesNotOvertakeAReader(t *testing.T) {
	x, purse, door, far := twoShards(t)
	x.do(func(context.Context) error { x.find(door).Gold = x.find(far).Gold + 1; return nil })
	first := x.one()
	x.do(func(context.Context) error { x.find(far).Gold = 7; return nil })
	require.Empty(t, x.sent())
	x.do(func(context.Context) error { x.find(purse).Gold = 7; return nil })
	require.Equal(t, purse.ID(), x.one().Facts().DO)
	x.accept(first)
	require.Equal(t, far.ID(), x.one().Facts().DO)
}

// The tick's write follows only the last handler, and through that one the handler before.
func TestWriteKeepsItsPlaceWhenTheOneBeforeIsRefusedInTheQueue(t *testing.T) {
	x, purse, door, far := twoShards(t)
	x.do(func(context.Context) error { x.find(purse).Gold = 1; return nil })
	paid := x.one()
	x.do(func(context.Context) error { x.find(door).HP = 1; return nil })
	opened := x.one()
	x.do(func(context.Context) error { x.find(far).HP = int16(x.find(purse).Gold); return nil })
	x.do(func(context.Context) error {
		if x.find(door).HP == 1 {
			x.find(far).HP = 2
		}
		return nil
	})
	x.once(func(context.Context) error { far.HP = 3; return nil })
	x.refuseWith(wire.CodeDenied, opened)
	require.Empty(t, x.sent())

	x.accept(paid)
	sent := x.bodies()
	require.Len(t, sent, 2)
	x.requireSet(sent[0], far, "HP", 1)
	x.requireSet(sent[1], far, "HP", 3)
}

// The answer to a commit waits for the database. Whoever builds on it in another shard only asks whether it was applied.
func TestCommitHoldsNobodyBackInAnotherShard(t *testing.T) {
	x, purse, _, far := twoShards(t)
	x.do(func(ctx context.Context) error { x.find(purse).Gold = 1; return purse.Commit(ctx) })
	commit := x.one()
	result := x.do(func(context.Context) error { x.find(far).Gold = x.find(purse).Gold; return nil })
	probe := x.one().(*wire.Bundle)
	require.Empty(t, probe.Ops)
	require.Equal(t, []wire.Earlier{{DO: purse.ID(), Context: commit.Facts().Context}}, probe.After)
	x.accept(probe)
	x.accept(x.one())
	require.NoError(t, *result)
}

func TestQueuedWriteDoesNotChangeTheNextObjectWithItsID(t *testing.T) {
	x, purse, _, far := twoShards(t)
	x.do(func(context.Context) error { x.find(purse).Gold = 1; return nil })
	first := x.one()
	queued := x.do(func(context.Context) error {
		if x.find(far) != far {
			return wire.CodeGone
		}
		far.Gold = x.find(purse).Gold
		return nil
	})
	x.step(&wire.Deleted{DO: far.ID(), Version: do.Version{Inc: 1, N: 2}})
	x.made("Far again", Place{ID: far.ID()})
	x.accept(first)
	require.ErrorIs(t, *queued, wire.CodeGone)
}

// Unless the second write names the first, a refusal of both would let it run again first.
func TestWriteNamesTheEarlierOneWhileItsShardIsUnknown(t *testing.T) {
	x := newAITest(t)
	purse := x.made("Purse", Place{Partition: 1})
	x.do(func(context.Context) error { x.find(purse).Gold = 1; return nil })
	first := x.one()

	x.do(func(context.Context) error { x.find(purse).Gold++; return nil })
	require.Equal(t, []wire.Earlier{{DO: purse.ID(), Context: first.Facts().Context}}, x.one().(*wire.Bundle).After)
}

// The coordinator's answer and the messages of the other State come by different links.
func TestEntryThatAnAnswerHasOvertakenUndoesNothing(t *testing.T) {
	x, purse, _, far := twoShards(t)
	x.do(func(context.Context) error { x.find(purse).Gold, x.find(far).Gold = 1, 2; return nil })
	b := x.one()
	lead, other := purse, far
	if b.Facts().DO == far.ID() {
		lead, other = far, purse
	}
	gold, after := other.Gold, do.Version{Inc: 1, N: 3}
	x.step(&wire.Done{Context: b.Facts().Context, Of: b.Type(), DO: lead.ID(), Version: after, Others: []wire.Applied{{DO: other.ID(), Version: after}}})
	x.step(x.held(other.ID(), 2, "Name", "Renamed", "HP", 100, "Gold", 0))
	require.Equal(t, gold, other.Gold)
	require.Equal(t, "Renamed", other.Name)
	x.step(x.held(other.ID(), 4, "Name", "Renamed", "HP", 100, "Gold", 9))
	require.EqualValues(t, 9, other.Gold)
}

func TestLatestFieldThatABundleSetsTwiceHasTheSecondValue(t *testing.T) {
	x, a, _, _ := twoShards(t)
	x.do(func(context.Context) error { x.find(a).Mood = "calm"; return nil })
	x.accept(x.one())
	x.do(func(context.Context) error {
		x.find(a).Look = 1
		err := errors.Join(a.Unset(&a.Mood), a.Save())
		a.Look = 2
		return err
	})
	b := x.one().(*wire.Bundle)
	require.Len(t, b.Ops, 3)
	x.step(&wire.Done{Context: b.Context, Of: b.Type(), DO: a.ID(), Version: do.Version{Inc: 1, N: 4}, Now: 2})
	require.EqualValues(t, 2, a.Look)
}
