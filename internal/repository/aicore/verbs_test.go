package aicore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// savingVerbs are the methods of a crab that send its changes.
func savingVerbs(x *isleTest, c *CrabAI) map[string]func(ctx context.Context) error {
	return map[string]func(ctx context.Context) error{
		"Save":   func(context.Context) error { return c.Save() },
		"Commit": c.Commit,
		"Delete": func(context.Context) error { return c.Delete() },
		"Move":   func(context.Context) error { return c.Move(do.Location{Parent: c.Location().Parent, Zone: openSea}) },
		"Walk":   func(context.Context) error { return x.a.Walk(&c.Object) },
		"Send":   func(context.Context) error { return c.Snap.Send("snap") },
		"Call":   func(ctx context.Context) error { _, err := c.Ask.Call(ctx, "why"); return err },
	}
}

func TestObjectThatIsBeingDeletedRefusesEverything(t *testing.T) {
	x, _, crab := newCrab(t)
	require.NoError(t, crab.Delete())
	x.sends("delete crab")
	for name, verb := range savingVerbs(x, crab) {
		require.ErrorIs(t, *x.do(verb), repository.ErrNoObject, name)
	}
	require.Empty(t, x.a.FindAll(func(target any) bool { return target == crab }))
	x.sends()
}

func TestValueOutOfRangeFailsTheCallThatWouldSendIt(t *testing.T) {
	x, _, crab := newCrab(t)
	for name, verb := range savingVerbs(x, crab) {
		var err error
		x.do(func(ctx context.Context) error {
			x.a.Find(crab.ID())
			crab.Mood = 10
			err = verb(ctx)
			return err
		})
		require.ErrorIs(t, err, fields.ErrRange, name)
		require.Empty(t, x.lines(), name)
	}
}

func TestCommitNeedsAHandler(t *testing.T) {
	x, _, crab := newCrab(t)
	require.ErrorIs(t, crab.Commit(t.Context()), loop.ErrNoHandler)
	x.sends()
}

func TestClosedAISendsNothing(t *testing.T) {
	x, _, crab := newCrab(t)
	x.once(func(context.Context) error {
		x.a.Find(crab.ID())
		x.a.Close()
		crab.Mood = 1
		return errTooPoor
	})
	require.NoError(t, x.a.Send(sailor, &wire.GetAI{}))
	x.do(func(context.Context) error { x.Note("began"); return nil })
	x.sends()
	require.Empty(t, x.Heard())
	require.Empty(t, x.Errs)
}

func TestObjectWithoutAParentIsInNoZone(t *testing.T) {
	x, _, crab := newCrab(t)
	require.NoError(t, crab.Move(do.Location{Zone: 7}))
	x.settles("set crab Pos + move crab 0")
	require.Zero(t, crab.Location())
	require.Empty(t, x.crabsIn(do.ID{}))
	require.NoError(t, crab.Move(do.Location{}))
	x.sends()
}

func TestEventToOneChannelFollowsTheChanges(t *testing.T) {
	x, _, crab := newCrab(t)
	x.change(crab, func() error { crab.Mood++; return crab.Snap.SendTo(sailor, "psst") })
	x.accept(x.one().(*wire.SetFields))
	sent := x.sent()
	require.Len(t, sent, 1)
	require.Equal(t, []do.Channel{sailor}, sent[0].To)
	require.Equal(t, &wire.SendFields{DO: crab.ID(), Fields: coretest.Values(t, crab.Class(), "Snap", "psst")}, sent[0].Body)
}

func TestMolecularOfAnObjectInDoubtIsRefused(t *testing.T) {
	x, _, crab := newCrab(t)
	x.step(lostLink)
	x.lines()
	require.ErrorIs(t, crab.Hoard.Send(), wire.CodeLinkLost)
	x.sends()
}

func TestCallToAnOwnerHasTheLimitsOfItsTag(t *testing.T) {
	x, _, crab := newCrab(t)
	for by, want := range map[int64]error{77: nil, 78: wire.CodeConstraint} {
		done := x.do(savingVerbs(x, crab)["Call"])
		call := x.one().(*wire.Call)
		require.Equal(t, x.now+int64(2*time.Second), call.Deadline)
		x.step(&wire.CallReply{Context: call.Context, Result: fields.AppendInt(fields.AppendArrayHeader(nil, 1), by)})
		require.ErrorIs(t, *done, want)
	}
}

func TestAIHasTheValuesOfFieldsThatItDoesNotHandle(t *testing.T) {
	x, _, crab := newCrab(t)
	x.update(sailor, crab.ID(), "Hoard", fields.AppendInt(fields.AppendInt(fields.AppendArrayHeader(nil, 2), 3), 4))
	require.Equal(t, []int32{3, 4}, []int32{crab.Pearls, crab.Shells})
	x.update(sailor, crab.ID(), "Pearls", fields.AppendNil(nil))
	require.False(t, crab.IsSet(&crab.Pearls))
	x.update(x.a.Channel(), crab.ID(), "Mood", coretest.Encode(t, 5))
	require.EqualValues(t, 5, crab.Mood, "its own write, from before the object entered again")
	require.Empty(t, x.Errs)

	x.update(sailor, crab.ID(), "Hoard", coretest.Encode(t, "both"))
	require.ErrorContains(t, x.reported(), "update Crab.Hoard of "+crab.ID().String())
}

func TestAIHandlesABroadcastFieldOnlyWhileItWatchesTheZone(t *testing.T) {
	x := newIsleTest(t)
	e := x.entryLike("crab", do.New[Crab](), coretest.StreetAt)
	x.step(&wire.EnterAI{Entry: e})
	x.update(sailor, e.DO, "Mood", coretest.Encode(t, 1))
	_, err := x.a.AddInterest(coretest.Street, 20)
	require.NoError(t, err)
	e.Version.N++
	x.step(&wire.EnterLocation{Entry: e})
	x.update(sailor, e.DO, "Mood", coretest.Encode(t, 2))
	require.Equal(t, []int32{2}, x.a.Find(e.DO).(*CrabAI).moods)
}

func TestVersionOfAnObjectNeverGoesBack(t *testing.T) {
	x, _, crab := newCrab(t)
	crab.Mood = 1
	require.NoError(t, crab.Save())
	set := x.one().(*wire.SetFields)
	newer := do.Version{Inc: 1, N: 3}
	x.from(sailor, &wire.Update{DO: crab.ID(), Version: newer, Fields: coretest.Values(t, crab.Class(), "Pearls", 1)})
	require.Equal(t, newer, crab.Version())
	x.step(&wire.Done{Context: set.Context, DO: crab.ID(), Version: do.Version{Inc: 1, N: 2}})
	require.Equal(t, newer, crab.Version())
}

func TestEventWhoseObjectWentToAnotherAIIsPassedOn(t *testing.T) {
	x, _, crab := newCrab(t)
	x.update(sailor, crab.ID(), "Snap", coretest.Encode(t, "hey"))
	x.sends("set crab Mood")
	x.handOver(crab)
	x.refuse(x.newest(), wire.CodeConflict)
	require.Equal(t, &wire.PassEvents{DO: crab.ID(), Caller: sailor, Fields: coretest.Values(t, crab.Class(), "Snap", "hey")}, x.one())
	require.Empty(t, x.Errs)
}

func TestUberDOGIsOfTheClassThatItsIDIsBoundTo(t *testing.T) {
	x := newIsleTest(t)
	harbor, err := x.a.UberDOG(harborID)
	require.NoError(t, err)
	require.IsType(t, &Harbor{}, harbor)
	again, _ := x.a.UberDOG(harborID)
	require.Same(t, harbor, again)
	require.NoError(t, harbor.(*Harbor).Horn.Send("toot"))
	require.Equal(t, []do.Channel{do.UberDOG(harborID)}, x.sent()[0].To)
	_, err = x.a.UberDOG(coretest.Street)
	require.ErrorIs(t, err, repository.ErrNoObject)

	_, err = New(x.a.Config, AIConfig{}).UberDOG(harborID)
	require.ErrorIs(t, err, repository.ErrSchema, "before it has joined")
}

func TestEntryOfAnUnknownClassIsReported(t *testing.T) {
	x := newIsleTest(t)
	x.step(&wire.EnterAI{Entry: wire.Entry{DO: do.NewID(1, 1, 5), Class: 999, Version: do.Version{Inc: 1, N: 1}, AI: x.a.Channel()}})
	require.ErrorIs(t, x.reported(), repository.ErrSchema)
	require.Zero(t, x.a.Len())
}

func TestListsHaveSubclassesOnlyIfTheClassSaysSo(t *testing.T) {
	x, _, crab := newCrab(t, inDevMode)
	s, at := x.a, crab.Location()
	hermit := placed[Hermit](x, "hermit", at)
	placed[Weed](x, "weed", at)
	kelp := placed[Kelp](x, "kelp", at)
	require.Equal(t, []string{"weed", "kelp"}, namesOf(x, FindAll[Weed](s)))
	require.Equal(t, []string{"hermit"}, namesOf(x, FindAll[Hermit](s)))
	require.Equal(t, []string{"crab"}, namesOf(x, FindAll[CrabAI](s)))

	require.Equal(t, []string{"crab"}, namesOf(x, FindAll[Crab](s)))
	require.Equal(t, []string{"crab"}, namesOf(x, In[Crab](s, at.Parent, nil)))
	require.Empty(t, x.Errs)

	listings := repository.NewListings(s.Config.Registry)
	baseOf := func(id do.ID) *do.Class { return listings.BaseOf(new(Crab), &s.Objects[id].Record) }
	require.Equal(t, "Crab", baseOf(hermit.ID()).Name())
	require.Nil(t, baseOf(crab.ID()))
	require.Nil(t, baseOf(kelp.ID()))
	require.Equal(t, "Hermit", s.Declared(binding.InstanceOf(&do.New[Hermit]().Object)).Name())
}

func TestObjectStaysInViewWhenTheZoneThatItLeftIsClosed(t *testing.T) {
	x := newAITest(t)
	e := x.entry(1, 1, 20, "Flippy", 1)
	west, asked := x.open(20)
	x.step(&wire.ZonesObjects{Context: asked.Context, Entries: []wire.Entry{e}, Last: true})
	east, asked := x.open(21)
	pending := x.do(east.Wait)
	x.step(&wire.ChangingLocation{DO: e.DO, New: do.Location{Parent: coretest.Street, Zone: 21}, Version: do.Version{Inc: 1, N: 2}})
	require.NoError(t, west.Wait(t.Context()), "one that is complete needs no handler")
	require.ErrorIs(t, east.Wait(t.Context()), loop.ErrNoHandler)
	require.NoError(t, west.Remove())
	require.NotNil(t, x.a.Find(e.DO))

	x.step(&wire.Failed{Context: asked.Context, Code: wire.CodeNoObject})
	require.ErrorIs(t, *pending, wire.CodeNoObject)
	require.Nil(t, x.a.Find(e.DO))
}

func TestObjectWithAnUnansweredMoveIsStillInItsOldZone(t *testing.T) {
	x := newAITest(t)
	e := x.entry(1, 1, 20, "Flippy", 1)
	interest, asked := x.open(20)
	x.step(&wire.ZonesObjects{Context: asked.Context, Entries: []wire.Entry{e}, Last: true})
	require.NoError(t, x.a.Find(e.DO).(*coretest.AvatarAI).Move(do.Location{Parent: coretest.Street, Zone: 21}))
	require.NoError(t, interest.Remove())
	require.Nil(t, x.a.Find(e.DO))
}

func TestLoopLooksSoonWhetherAWaitWasCancelled(t *testing.T) {
	x := newIsleTest(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	x.a.Do(ctx, func(ctx context.Context) error { return x.a.Sleep(ctx, time.Hour) }, nil)
	require.Equal(t, x.now+int64(20*time.Millisecond), x.a.Next())
	require.False(t, x.a.Quiet())
}

func TestHandlerDoesNotBeginForACallerWhoHasGivenUp(t *testing.T) {
	x := newIsleTest(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var err error
	x.a.Do(ctx, func(context.Context) error { return errors.New("it began") }, func(ended error) { err = ended })
	require.Equal(t, context.Canceled, err)
}

func TestCloseSaysWhetherAHandlersChangesMayHaveArrived(t *testing.T) {
	x, purse, _, far := twoShards(t)
	sent := x.do(func(context.Context) error { x.find(purse).Gold++; return nil })
	queued := x.do(func(context.Context) error { x.find(far).Gold = x.find(purse).Gold; return nil })
	x.one()
	require.False(t, x.a.Quiet())
	x.a.Close()
	require.ErrorIs(t, *sent, loop.ErrClosed)
	require.ErrorIs(t, *sent, wire.CodeUnknown)
	require.Equal(t, loop.ErrClosed, *queued)
}

func TestCloseAnswersAHandlerThatWaitsToRunAgain(t *testing.T) {
	x, _, crab := newCrab(t)
	done := x.change(crab, func() error { crab.Mood++; return nil })
	x.sends("set crab Mood")
	crab.Mood++
	require.NoError(t, crab.Save())
	x.refuse(x.newest(), wire.CodeConflict)
	require.ErrorIs(t, *done, coretest.ErrPending, "it waits for the outcome of the later set")
	x.a.Close()
	require.Equal(t, loop.ErrClosed, *done)
}

func TestShardsAreForgottenWithTheirHost(t *testing.T) {
	x, purse, door, far := twoShards(t)
	shards := &x.a.Shards
	require.Equal(t, shards.Of(purse.ID()), shards.Of(door.ID()))
	x.step(&wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, 1), do.PartitionRange(do.KindObject, 2)}})
	require.NotEqual(t, shards.Of(purse.ID()), shards.Of(door.ID()))
	require.True(t, shards.Known(far.ID()))
}

// What a tick has changed of another AI's object is held, and leaves when the object goes out of view.
func TestWriteToAnObjectThatHasLeftTheViewIsCompared(t *testing.T) {
	x := newAITest(t)
	e := x.entry(1, 1, 20, "Flippy", 1)
	_, asked := x.open(20)
	x.step(&wire.ZonesObjects{Context: asked.Context, Entries: []wire.Entry{e}, Last: true})

	x.a.StartTicks(100*time.Millisecond, func(context.Context, time.Duration) error {
		x.a.Find(e.DO).(*coretest.AvatarAI).HP--
		return nil
	})
	for range 5 {
		x.tick(int64(100 * time.Millisecond))
	}
	x.sent()

	elsewhere := do.Location{Parent: coretest.Street, Zone: 21}
	x.step(&wire.ChangingLocation{DO: e.DO, New: elsewhere, Version: do.Version{Inc: 1, N: 9}})
	require.NotZero(t, x.one().(*wire.SetFields).Had)
}

// The answer to a bundle waits for all its States, while the first one goes on.
func TestLateAnswerToAMoveDoesNotUndoALaterMove(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{At: coretest.StreetAt, Partition: 1})
	b := x.made("Goofy", Place{Partition: 2})
	first, second := do.Location{Parent: coretest.Street, Zone: 7}, do.Location{Parent: coretest.Street, Zone: 3}
	x.do(func(context.Context) error {
		x.find(b).HP--
		return x.find(a).Move(first)
	})
	bundle := x.one().(*wire.Bundle)

	x.from(x.a.Channel(), &wire.ChangingLocation{DO: a.ID(), New: first, Version: do.Version{Inc: 1, N: 5}})
	x.step(&wire.ChangingLocation{DO: a.ID(), New: second, Version: do.Version{Inc: 1, N: 7}})

	applied := do.Version{Inc: 1, N: 6}
	other := map[do.ID]do.ID{a.ID(): b.ID(), b.ID(): a.ID()}[bundle.DO]
	x.step(&wire.Done{
		Context: bundle.Context, Of: bundle.Type(), DO: bundle.DO, Version: applied,
		Others: []wire.Applied{{DO: other, Version: applied}},
	})
	require.Equal(t, second, a.Location())
}
