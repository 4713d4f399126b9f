package economy

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

func (w *world) newGuild() (id do.ID) {
	w.t.Helper()
	w.Do(w.east, func(context.Context) (err error) {
		id, err = ai.Insert(w.east, &Guild{})
		return err
	})
	return id
}

// donate lets a handler of a hero send ten gold, after some time.
func donate(h *HeroAI, guild do.ID, after time.Duration) {
	h.repo.After(after, func(context.Context) error {
		return errors.Join(h.pay(10), ai.To[Guild](h.repo, guild).Deposit.Send(10))
	}).For(&h.Object)
}

func TestDepositReachesAGuildThatDisbandsOrComesBack(t *testing.T) {
	everyWay(t, nil, func(t *testing.T, w *world) {
		member, leader := w.online(East), w.online(West)
		w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})

		for i := range time.Duration(20) {
			guild := w.newGuild()
			donate(member, guild, time.Second)
			donate(member, guild, time.Second)
			w.west.After(time.Second+(i-5)*3*time.Millisecond, func(ctx context.Context) error {
				row, err := ai.Load[Guild](ctx, w.west, guild)
				if err != nil {
					return err
				}
				leader.Gold += row.Object.Gold
				return ai.Remove(w.west, row)
			}).For(&leader.Object)

			w.Advance(2 * time.Second)
			require.EqualValues(t, 2000, member.Gold+leader.Gold)
			require.Empty(t, w.messages())
		}
		require.Greater(t, leader.Gold, int64(1000))
		require.Less(t, leader.Gold, int64(1400))
	})
}

func TestDepositToAnObjectOfAnotherClassComesBack(t *testing.T) {
	everyWay(t, nil, func(t *testing.T, w *world) {
		member := w.online(East)
		donate(member, w.newHero(), 0)
		donate(member, w.online(West).ID(), 0)
		w.Advance(soon)
		require.EqualValues(t, 4, w.metric("delivered_total"))
		require.EqualValues(t, 1000, member.Gold)
	})
}

// A visit for an earlier message finds no target. Before it reads the messages, the target is made, and is sent one.
func TestTargetThatAppearsWithItsMessageIsNotGone(t *testing.T) {
	w := newCastleWorld(t, false)
	sender := program[Castle](w.world, "sender")
	for _, dispatcher := range []string{"east", "west"} {
		w.SetLink(dispatcher, otpdtest.Link{RoundTrip: 8 * time.Millisecond})
	}

	for i := range 30 {
		w.castle = do.NewID(1, 1, uint64(i))
		w.Do(sender, func(context.Context) error { return ai.To[Castle](sender, w.castle).Order.Send("early") })
		w.Advance(time.Duration(i) * time.Millisecond)

		w.Do(sender, func(ctx context.Context) error {
			_, err := sender.Request(ctx, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
				class := sender.Schema().Class("Castle").Number()
				return &wire.DBCreate{Context: context, DO: w.castle, Class: class, Fields: fields.EmptyMap()}
			})
			return errors.Join(err, ai.To[Castle](sender, w.castle).Order.Send("welcome"))
		})
		w.Advance(time.Second)
		require.Contains(t, w.history(), "welcome")
	}
}

func TestMethodWithoutATargetChangesNoObject(t *testing.T) {
	for cause, gone := range map[string]func(*CastleAI) error{
		"set Castle.Stones: the target of the message is gone": func(c *CastleAI) error { c.Stones++; return nil },
		"may only send and cancel": func(c *CastleAI) error {
			return c.repo.Create(&Land{}, do.Location{})
		},
		"out of order": func(*CastleAI) error { panic("out of order") },
	} {
		w := newCastleWorld(t, false)
		w.castle = do.NewID(1, 1, 1)
		w.orders["gone"] = gone
		w.Expect(cause)
		w.order("a")
		require.Equal(t, messagerow.Failed, w.messages()[0].State)

		w.orders["gone"] = func(c *CastleAI) error { return c.orderAt(w.in(time.Hour), "b") }
		w.Advance(2 * time.Second)
		left := w.messages()
		require.Len(t, left, 1)
		require.Equal(t, w.castle, left[0].Target)
		require.Equal(t, "Castle.OrderGone", left[0].SenderHandler)
		require.Zero(t, left[0].Sender, "nothing can be returned to it")
	}
}

// Mill has an alarm and a message without an argument, and no Gone method for either.
type Mill struct {
	do.Object `do:"persistent"`
	Flour     int32 `do:"required,db"`
	Grind     do.Alarm
	Stop      do.Message[none]
}

type (
	MillAI     struct{ Mill }
	ReceiverAI struct{ Mill } // is of another program, which winds mills up
)

func (m *MillAI) OnGrind()    { m.Flour++ }
func (m *MillAI) OnStop(none) {}

func (*ReceiverAI) OnGrindGone(do.ID) error { return errors.New("the receiver has been called") }

func withMills(_ *Game, r *do.Registry) error {
	return r.Behave(func() *MillAI { return new(MillAI) })
}

// newMill returns a mill whose alarm and message are due in a minute.
func (w *world) newMill() *MillAI {
	m, at := new(MillAI), w.online(East).Location()
	w.Do(w.east, func(context.Context) error {
		if err := w.east.Create(m, at); err != nil {
			return err
		}
		_, err := m.Stop.SendAt(w.in(time.Minute), none{})
		return errors.Join(err, m.Grind.Set(w.in(time.Minute)))
	})
	return m
}

func TestRemovalClearsTheAlarmsWithoutAGoneMethod(t *testing.T) {
	w := newCastleWorld(t, false)
	w.tell(func(_ context.Context, c *Castle) error {
		return errors.Join(c.Bell.Set(w.in(time.Minute)), c.Horn.Set(w.in(time.Minute)))
	})
	remove := func(context.Context) error { return ai.Remove(w.west, ai.Row[Castle]{ID: w.castle}) }

	require.Error(t, w.west.DoWait(t.Context(), func(ctx context.Context) error {
		return errors.Join(remove(ctx), errors.New("it is undone"))
	}))
	require.Len(t, w.messages(), 2)

	w.Do(w.west, remove)
	require.Len(t, w.messages(), 1)
	require.Equal(t, "Horn", w.messages()[0].Kind)

	w.Advance(time.Minute + soon)
	require.Empty(t, w.messages())
	require.EqualValues(t, 1, w.metric("delivered_total"), "its Gone method has run")
}

func TestAlarmCanRemoveItsOwnTarget(t *testing.T) {
	w := newCastleWorld(t, false)
	w.orders["bell"] = func(c *CastleAI) error {
		return errors.Join(c.Bell.Set(w.in(time.Hour)), ai.Remove(c.repo, ai.Row[Castle]{ID: c.ID()}))
	}
	w.tell(func(_ context.Context, c *Castle) error { return c.Bell.Set(time.Time{}) })
	w.Advance(soon)
	require.Empty(t, w.messages())
}

func TestDeleteDoesNotWaitToClearAnAlarm(t *testing.T) {
	w := newWorld(t, withMills)
	mill := w.newMill()

	w.SetDatabaseLink(otpdtest.Link{Loss: 1})
	before := w.Now()
	outcome := errors.New("the handler has not ended")
	remove := func(context.Context) error { return mill.Delete() }
	require.NoError(t, w.east.DoThen(t.Context(), remove, func(err error) { outcome = err }))
	w.Settle()
	require.NoError(t, outcome)
	require.Equal(t, before, w.Now())

	w.SetDatabaseLink(otpdtest.Link{})
	w.Advance(time.Minute + soon)
	require.Empty(t, w.messages())
	require.Zero(t, w.metric("failures_total"))
}

func TestAlarmIsLeftToTheGoneMethodOfAnotherProgram(t *testing.T) {
	for _, isDown := range []bool{false, true} {
		w := newWorld(t, withMills)
		program[ReceiverAI](w, "receiver")
		mill := w.newMill()
		if isDown {
			w.Kill("receiver")
			w.Advance(10 * time.Second)
			w.Expect("state=gone")
		} else {
			w.Expect("the receiver has been called")
		}

		w.Do(w.east, func(context.Context) error {
			return errors.Join(mill.Delete(), ai.Remove(w.east, ai.Row[Mill]{ID: mill.ID()}))
		})
		w.Advance(time.Minute + soon)
		require.Len(t, w.messages(), 1)
	}
}

func TestMessageThatHadAnArgumentIsNotDropped(t *testing.T) {
	w := newWorld(t, withMills)
	w.Expect("state=gone")
	w.store(messagerow.Row{Target: do.NewID(1, 1, 1), TargetClass: "Mill", Kind: "Stop", Args: "500", Due: w.Now()})
	w.Advance(5 * time.Second)
	require.Len(t, w.messages(), 1)
}

func TestNewProcessRemovesNoAlarmBeforeItHasHeardOfTheOthers(t *testing.T) {
	w := newWorld(t, nil)
	receiver := program[ReceiverAI](w, "receiver")
	w.SetLink("receiver", otpdtest.Link{RoundTrip: 20 * time.Millisecond})
	removed, missing := w.insert(receiver, &Mill{}), do.NewID(1, 1, 1)
	w.Do(receiver, func(context.Context) error { return ai.To[Mill](receiver, removed).Grind.Set(w.in(time.Hour)) })

	w.Expect("the receiver has been called")
	miller := connect[MillAI](w, "miller")
	w.Do(miller, func(context.Context) error { return ai.Remove(miller, ai.Row[Mill]{ID: removed}) })
	w.Do(miller, func(context.Context) error { return ai.To[Mill](miller, missing).Grind.Set(time.Time{}) })
	w.Advance(5 * time.Second)
	require.Len(t, w.messages(), 2)
}

func TestAlarmOfARootOutlastsItsRow(t *testing.T) {
	w, root := newWorld(t, withMills), do.WellKnown(77)
	w.Do(w.east, func(ctx context.Context) error {
		if _, err := w.east.CreateStored(ctx, &Mill{}, ai.Place{ID: root}); err != nil {
			return err
		}
		return ai.To[Mill](w.east, root).Grind.Set(w.in(time.Hour))
	})
	w.Do(w.east, func(context.Context) error { return ai.Remove(w.east, ai.Row[Mill]{ID: root}) })
	require.Len(t, w.messages(), 1)
}

func TestAlarmForAnObjectOfAnotherClassIsReported(t *testing.T) {
	w := newWorld(t, withMills)
	hero := w.newHero()
	w.Expect("the object with that id is a Hero")
	w.Do(w.east, func(context.Context) error { return ai.To[Mill](w.east, hero).Grind.Set(time.Time{}) })
	w.Advance(5 * time.Second)
	require.Len(t, w.messages(), 1)
}

// Beacon is only in memory, so a crash loses it.
type Beacon struct {
	do.Object
	Flash do.Alarm
}

type BeaconAI struct {
	Beacon
	flashes *int
}

func (b *BeaconAI) OnFlash() { *b.flashes++ }

func TestAlarmWaitsForRestoreToBringItsTargetBack(t *testing.T) {
	w, id := newWorld(t, nil), do.NewID(1, 1, 1)
	classes, flashes := do.NewRegistry(), 0
	require.NoError(t, classes.Behave(func() *BeaconAI { return &BeaconAI{flashes: &flashes} }))

	keeper, err := ai.Connect(w.Context("keeper"), ai.Config{
		Registry: classes, Name: "keeper", Role: "keeper",
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			if err := repo.Sleep(ctx, 8*time.Second); err != nil {
				return err
			}
			return repo.CreateWait(ctx, &BeaconAI{}, ai.Place{ID: id})
		},
	})
	require.NoError(t, err)
	w.Do(keeper, func(context.Context) error {
		beacon := &BeaconAI{}
		return errors.Join(keeper.CreateAs(beacon, ai.Place{ID: id}), beacon.Flash.Set(w.in(2*time.Second)))
	})

	w.RestartDaemon()
	w.Advance(20 * time.Second)
	require.Equal(t, 1, flashes)
}

// Release 0.7.0 has left these messages as gone, and would try them again tomorrow.
func TestStrandedMessagesAreTakenAtTheNextStart(t *testing.T) {
	w, nobody := newWorld(t, nil), do.NewID(1, 1, 1)
	for _, m := range []messagerow.Row{
		{ID: do.NewID(1, 2, 1), TargetClass: "Customer", Kind: "Pay", Args: `"gold"`},
		{ID: do.NewID(1, 2, 2), TargetClass: "Mill", Kind: "Stop", Args: "{}"},
		{ID: messagerow.AlarmID(nobody, "Grind"), TargetClass: "Mill", Kind: "Grind", Args: "{}"},
	} {
		m.Target, m.State, m.Due, m.Next = nobody, messagerow.Gone, w.Now(), w.in(24*time.Hour)
		w.store(m)
	}
	w.Advance(time.Second)

	program[BankAI](w, "bank")
	program[MillAI](w, "miller")
	w.Advance(5 * time.Second)
	require.Empty(t, w.messages())
}
