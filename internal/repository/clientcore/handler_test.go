package clientcore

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

// enterOwned brings an avatar into view that the client owns.
func (x *clientTest) enterOwned(alias uint32) *coretest.AvatarCL {
	return x.enter(alias, uint64(alias), true, "Name", "Ann", "HP", 5)
}

func TestFailedHandlerTakesBackItsMoveAndItsSaves(t *testing.T) {
	x := newClientTest(t)
	a := x.enterOwned(1)

	err := x.do(func(context.Context) error {
		a.HP = 7
		require.NoError(t, a.Move(do.Location{Parent: coretest.StreetAt.Parent, Zone: 99}))
		return errors.New("no")
	})
	require.EqualError(t, *err, "no")
	require.Equal(t, coretest.StreetAt, a.Location())
	require.EqualValues(t, 5, a.HP)
	require.Empty(t, x.sent())
}

func TestValueBeyondItsLimitsFailsTheHandlerAndItsWait(t *testing.T) {
	x := newClientTest(t)
	a := x.enterOwned(1)

	require.Error(t, *x.do(func(context.Context) error {
		a.HP, a.Mood = 101, "smug"
		return nil
	}))
	require.Error(t, *x.do(func(ctx context.Context) error {
		a.HP = 101
		err := x.c.Sleep(ctx, time.Hour)
		require.Error(t, err, "it does not sleep")
		return err
	}))

	require.EqualValues(t, 5, a.HP)
	require.Empty(t, a.Mood)
	require.Empty(t, x.sent())
}

func TestHandlerSendsWhatItChangesBeforeAndAfterAWait(t *testing.T) {
	x := newClientTest(t)
	id := x.enter(1, 1, false, "Name", "Ann", "HP", 5).ID()
	find := func() *coretest.AvatarCL { return x.c.Find(id).(*coretest.AvatarCL) }

	err := x.do(func(ctx context.Context) error {
		a := find()
		a.HP = 6
		err := x.c.Sleep(ctx, time.Millisecond)
		find().HP = 7
		require.Len(t, x.c.running().used, 1, "although another handler has used it meanwhile")
		return err
	})
	require.Len(t, x.sent(), 1)

	x.do(func(context.Context) error { find(); return nil })
	x.tick(milli)
	require.NoError(t, *err)
	require.Equal(t, coretest.Values(t, x.class, "HP", 7), x.sent()[0].(*wire.ClientSet).Fields)
}

func TestFunctionOfDoDoesNotRunOnceItsCallerOrTheClientHasGone(t *testing.T) {
	x := newClientTest(t)
	runs := 0
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	var errs []error
	done := func(err error) { errs = append(errs, err) }
	x.c.Do(ctx, counting(&runs), done)
	x.c.Scheduler.Paused = true
	x.c.Do(t.Context(), counting(&runs), done)
	x.c.Close()
	x.c.Do(t.Context(), counting(&runs), done)

	require.Zero(t, runs)
	require.Equal(t, []error{context.Canceled, loop.ErrClosed, loop.ErrClosed}, errs)
}

func TestCallThatExpiresWhileItIsQueuedDoesNotRun(t *testing.T) {
	x := newClientTest(t)
	x.enterOwned(1)
	x.Duel = func(context.Context, *coretest.Avatar, string) (coretest.Answer, error) {
		t.Error("the handler has run")
		return coretest.Answer{}, nil
	}

	x.c.Scheduler.Paused = true
	duel := x.class.FieldByName("Duel").Number
	x.feed(&wire.ClientCalled{Call: 9, Alias: 1, Field: duel, Timeout: 5, Args: coretest.Encode(t, "Bob")})
	x.c.Scheduler.Release()
	x.tick(5 * milli)
	require.Equal(t, []wire.Frame{&wire.ClientAnswer{Call: 9, Code: wire.CodeTimeout}}, x.sent())
}

func TestChangeThroughAVariableIsSentWithinASecond(t *testing.T) {
	x := newClientTest(t)
	a := x.enterOwned(1)
	x.tick(coretest.Second)

	x.feed(&wire.ClientUpdate{Alias: 1, Field: x.class.FieldByName("Say").Number, Value: coretest.Encode(t, "hi")})
	a.HP = 9
	require.Empty(t, x.sent())
	x.tick(coretest.Second)
	require.Equal(t, coretest.Values(t, x.class, "HP", 9), x.sent()[0].(*wire.ClientSet).Fields)
}

func TestGoObjectOfAnEarlierLifeCannotActForTheNextOne(t *testing.T) {
	x := newClientTest(t)
	first := x.enterOwned(1)
	x.Heard()

	x.feed(&wire.ClientEnter{
		Alias: 1, DO: first.ID(), Class: x.class.Number(), Location: coretest.StreetAt,
		Version: do.Version{Inc: 2, N: 1}, Fields: coretest.Values(t, x.class, "Name", "Bob", "HP", 5),
	})
	require.Equal(t, []string{"delete Ann", `generate Bob mood=""`}, x.Heard())
	require.ErrorIs(t, x.c.Save(&first.Object), repository.ErrNoObject)
}

func TestMoveTakesTheSetAlongThatFollowsIt(t *testing.T) {
	x := newClientTest(t)
	a := x.enterOwned(1)
	to := do.Location{Parent: coretest.StreetAt.Parent, Zone: 99}

	require.NoError(t, *x.do(func(context.Context) error {
		err := a.Move(to)
		a.HP = 7
		return err
	}))
	sent := x.sent()
	require.Len(t, sent, 1)
	require.Equal(t, to, sent[0].(*wire.ClientMove).Location)
	require.Equal(t, coretest.Values(t, x.class, "HP", 7), sent[0].(*wire.ClientMove).Fields)
}

func TestListHasOnlyItsTypeAndFollowsTheView(t *testing.T) {
	x := newClientTest(t)
	_, err := x.c.UberDOG(coretest.AuthID)
	require.NoError(t, err)
	second := x.enterOwned(2)
	require.Equal(t, []*coretest.AvatarCL{second}, FindAll[coretest.AvatarCL](x.c))

	first := x.enterOwned(1)
	require.Equal(t, []*coretest.AvatarCL{first, second}, FindAll[coretest.AvatarCL](x.c))
	x.feed(&wire.ClientLeaveOwner{Alias: 2, Reason: wire.LeaveMoved})
	x.feed(&wire.ClientLeave{Alias: 2, Reason: wire.LeaveMoved})
	require.Equal(t, []*coretest.AvatarCL{first}, FindAll[coretest.AvatarCL](x.c))
	require.Empty(t, FindAll[coretest.Auth](x.c), "an UberDOG is in no list")
}

func TestCloseInAHandlerEndsTheLifeOfEachObject(t *testing.T) {
	x := newPetTest(t, nil)
	x.enterPet(1, "Name", "Rex")
	x.feed(&wire.ClientEnterOwner{
		Alias: 1, DO: coretest.PetID(1), Class: x.class.Number(), Location: coretest.StreetAt,
		Version: do.Version{Inc: 1, N: 1}, Fields: coretest.Values(t, x.class, "Name", "Rex"),
	})
	x.Heard()

	x.do(func(context.Context) error {
		x.c.Goodbye()
		x.c.Close()
		x.c.Close()
		return nil
	})
	require.Equal(t, []string{"disown Rex", "disable Rex"}, x.Heard())
}

func TestGoodbyeDoesNotTakeBackWhatItHasSent(t *testing.T) {
	x := newClientTest(t)
	a := x.enterOwned(1)
	x.Heard()

	x.do(func(context.Context) error {
		a.Mood = "tired"
		x.c.Goodbye()
		return nil
	})
	require.IsType(t, &wire.ClientSet{}, x.sent()[0])
	require.True(t, x.c.LastWords())
	require.Equal(t, "tired", a.Mood)
	require.Equal(t, []string{"disable Ann"}, x.Heard())
	require.Empty(t, x.Errs)
}

func TestGoodbyeWithoutAConnectionReportsWhatIsLost(t *testing.T) {
	x := newClientTest(t)
	a := x.enterOwned(1)
	x.feed(&wire.ClientToken{Token: make([]byte, 16), Linger: 30_000})
	x.c.Lost(errors.New("the network is down"), x.now)

	x.do(func(context.Context) error {
		a.Mood = "tired"
		x.c.Goodbye()
		return nil
	})
	require.Len(t, x.Errs, 1)
	require.ErrorIs(t, x.Errs[0], loop.ErrClosed)
}

func TestClientWithOneSessionEndsInSpiteOfItsLogin(t *testing.T) {
	x := newPetTest(t, func(c *Config) {
		c.Login, c.OneSession = func(context.Context) error { return nil }, true
	})
	x.c.Lost(errors.New("the network is down"), x.now)
	require.ErrorIs(t, x.c.Err(), wire.CodeLinkLost)
}

func TestOnlyItsLastHandlerMayChangeAnObjectThatHasLeft(t *testing.T) {
	x := newPetTest(t, nil)
	p := x.enterPet(1, "Name", "Rex")
	p.onDisable = func(ctx context.Context) {
		deadline, _ := ctx.Deadline()
		require.Equal(t, x.now+int64(repository.LastTime), deadline.UnixNano())
		p.Name = "Max"
	}

	err := x.do(func(ctx context.Context) error {
		x.c.Find(p.ID())
		return x.c.Sleep(ctx, time.Millisecond)
	})
	x.leave(1, wire.LeaveMoved)
	require.Empty(t, x.Errs)

	x.tick(milli)
	require.ErrorIs(t, *err, repository.ErrNoObject)
}

func TestChangeOfAGoObjectThatHasComeBackFromTheCacheCountsForItsNextLife(t *testing.T) {
	x := newPetTest(t, nil)
	x.cache = true
	p := x.enterPet(1, "Name", "Rex")

	err := x.do(func(ctx context.Context) error {
		x.c.Find(p.ID())
		err := x.c.Sleep(ctx, time.Millisecond)
		x.c.Find(p.ID()).(*PetCL).Name = "Max"
		return err
	})
	x.leave(1, wire.LeaveMoved)
	require.Same(t, p, x.enterPet(1, "Name", "Rex"))

	x.tick(milli)
	require.NoError(t, *err)
	require.Equal(t, coretest.Values(t, x.class, "Name", "Max"), x.sent()[0].(*wire.ClientSet).Fields)
}

func TestOwnerViewGetsTheVersionOfAnAcknowledgement(t *testing.T) {
	x := newPetTest(t, nil)
	x.feed(&wire.ClientEnterOwner{
		Alias: 1, DO: coretest.PetID(1), Class: x.class.Number(), Location: coretest.StreetAt,
		Version: do.Version{Inc: 1, N: 1}, Fields: coretest.Values(t, x.class, "Name", "Rex"),
	})
	x.do(func(context.Context) error {
		x.c.Find(coretest.PetID(1)).(*PetCL).Name = "Max"
		return nil
	})

	version := do.Version{Inc: 1, N: 2}
	x.feed(&wire.ClientDone{Context: x.sent()[0].(*wire.ClientSet).Context, Version: version})
	require.Equal(t, version, x.c.FindOwner(coretest.PetID(1)).(*PetOV).Version())
}

func TestCloseAnswersACallWhoseSetIsOpen(t *testing.T) {
	x := newClientTest(t)
	x.enterOwned(1)
	x.Duel = func(_ context.Context, a *coretest.Avatar, _ string) (coretest.Answer, error) {
		a.Mood = "brave"
		return coretest.Answer{}, nil
	}
	duel := x.class.FieldByName("Duel").Number
	x.feed(&wire.ClientCalled{Call: 9, Alias: 1, Field: duel, Args: coretest.Encode(t, "Bob")})
	require.Len(t, x.sent(), 1)

	x.c.Close()
	require.Equal(t, []wire.Frame{&wire.ClientAnswer{Call: 9, Code: wire.CodeUnknown}}, x.sent())
}

func TestChangeThroughAVariableAfterAWaitIsSentWithinASecond(t *testing.T) {
	x := newPetTest(t, nil)
	x.feed(&wire.ClientEnterOwner{
		Alias: 1, DO: coretest.PetID(1), Class: x.class.Number(), Location: coretest.StreetAt,
		Version: do.Version{Inc: 1, N: 1}, Fields: coretest.Values(t, x.class, "Name", "Rex"),
	})
	own := x.c.Find(coretest.PetID(1)).(*PetCL)
	x.do(func(ctx context.Context) error { return x.c.Sleep(ctx, 2*time.Second) })
	x.tick(coretest.Second)
	x.tick(coretest.Second)

	own.Name = "Max"
	x.tick(coretest.Second)
	require.Equal(t, coretest.Values(t, x.class, "Name", "Max"), x.sent()[0].(*wire.ClientSet).Fields)
}
