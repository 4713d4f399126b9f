package economy

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/calendar"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/otpdtest"
)

func TestAlarmIsToldTheTimeThatWasSet(t *testing.T) {
	everyCastle(t, func(t *testing.T, w *castleWorld) {
		var want []time.Time
		for _, at := range []time.Time{w.in(time.Second), w.in(-1000 * time.Hour).In(time.FixedZone("", 3600))} {
			at = at.Truncate(time.Microsecond)
			w.tell(func(_ context.Context, c *Castle) error { // the order shares the alarm's transaction
				return errors.Join(c.orderAt(at.Add(-time.Microsecond), "before"), c.Horn.Set(at))
			})
			w.Advance(3 * time.Second)
			want = append(want, at.UTC())
		}
		require.Equal(t, want, w.row().Horns)

		before := w.Now()
		w.tell(func(_ context.Context, c *Castle) error { return c.Horn.Set(time.Time{}) })
		w.Advance(soon)
		require.WithinRange(t, w.row().Horns[2], before, w.Now())
	})
}

func TestAlarmKeepsItsTimeThroughFailuresAndRetries(t *testing.T) {
	everyCastle(t, func(t *testing.T, w *castleWorld) {
		due := w.in(time.Second).Truncate(time.Microsecond).UTC()
		w.Expect("out of breath")
		w.orders["horn"] = func(*CastleAI) error { return errors.New("out of breath") }
		w.tell(func(_ context.Context, c *Castle) error { return c.Horn.Set(due) })

		w.Advance(20 * time.Second)
		w.RestartDaemon() // which tries it at once, as an operator's retry does
		w.Advance(5 * time.Second)
		require.Equal(t, messagerow.Failed, w.messages()[0].State)
		require.True(t, w.messages()[0].Next.After(w.Now()))

		w.orders["horn"] = nil
		w.Advance(time.Minute)
		require.Equal(t, []time.Time{due}, w.row().Horns)
	})
}

func TestAlarmKeepsItsTimeWhileItWaitsForItsRoot(t *testing.T) {
	w := newCastleWorld(t, false)
	w.castle = do.WellKnown(77)
	due := w.in(time.Second).Truncate(time.Microsecond).UTC()
	w.tell(func(_ context.Context, c *Castle) error { return c.Horn.Set(due) })
	w.Advance(time.Minute)
	require.True(t, w.messages()[0].Parked)

	root := &CastleAI{}
	w.Do(w.east, func(ctx context.Context) error { return w.east.CreateWait(ctx, root, ai.Place{ID: w.castle}) })
	w.Advance(5 * time.Second)
	require.Equal(t, []time.Time{due}, root.Horns)
}

func TestAlarmCatchesUpFromItsTimeAndSkipsFromNow(t *testing.T) {
	everyCastle(t, func(t *testing.T, w *castleWorld) {
		daily := calendar.Daily("02:30", calendar.MustZone("Europe/Berlin"))
		var missed []time.Time
		for at := daily.Next(w.Now().AddDate(-1, 0, 0)); !at.After(w.Now()); at = daily.Next(at) {
			missed = append(missed, at.UTC())
		}
		ring := func(from func(c *CastleAI) time.Time) {
			w.orders["horn"] = func(c *CastleAI) error { return c.Horn.Set(daily.Next(from(c))) }
			w.tell(func(_ context.Context, c *Castle) error { return c.Horn.Set(missed[0]) })
			w.Advance(time.Second)
			require.Equal(t, []time.Duration{0}, w.dueTimes(daily.Next(w.Now())))
		}

		ring(func(c *CastleAI) time.Time { return c.Horns[len(c.Horns)-1] })
		require.Equal(t, missed, w.row().Horns)
		ring(func(c *CastleAI) time.Time { return c.repo.Now() })
		require.Equal(t, append(missed, missed[0]), w.row().Horns)
	})
}

// Pilgrim has a player's day.
type Pilgrim struct {
	do.Object
	Day calendar.Day `do:"required,db"`
}

func TestDayIsStoredAsItIs(t *testing.T) {
	everyDatabase(t, func(t *testing.T, db otpdtest.Option) {
		w := newWorld(t, func(_ *Game, r *do.Registry) error { return r.Class(Pilgrim{}) }, db)
		var day calendar.Day
		for range 2 {
			var id do.ID
			w.Do(w.east, func(context.Context) (err error) {
				id, err = ai.Insert(w.east, &Pilgrim{Day: day})
				return err
			})
			require.Equal(t, day, stored[Pilgrim](w, w.east, id).Day)
			day.Turn(w.Now(), calendar.PlayerZone("Asia/Tokyo"))
		}
	})
}
