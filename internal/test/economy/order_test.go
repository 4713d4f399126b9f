package economy

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

// Crop grows by a chain of messages, a step each second, until it is harvested.
type Crop struct {
	do.Object `do:"persistent"`
	Height    int32     `do:"required,db"`
	Harvested time.Time `do:"required,db"`
	Grow      do.Message[time.Time]
	Harvest   do.Message[none]
}

type CropAI struct {
	Crop
	*Game
}

func withCrops(g *Game, r *do.Registry) error {
	return r.Behave(func() *CropAI { return &CropAI{Game: g} })
}

func (c *CropAI) OnGrow(due time.Time) error {
	if !c.Harvested.IsZero() {
		return nil
	}
	c.Height++
	_, err := c.Grow.SendAt(due.Add(time.Second), due.Add(time.Second))
	return err
}

func (c *CropAI) OnHarvest(none)              { c.Harvested = c.repo.Now() }
func (c *CropAI) OnHarvestGone(none, do.ID)   {}
func (c *CropAI) OnGrowGone(time.Time, do.ID) {}

// sow makes crops on a map, or as mere rows if land is zero. They grow from a time on, unless that is zero.
func (w *world) sow(n int, land do.ID, grows, harvest time.Time) (last do.ID) {
	w.t.Helper()
	repo := w.games[cmp.Or(land, East)].repo
	w.Do(repo, func(context.Context) (err error) {
		for range n {
			c := &CropAI{}
			if land.IsZero() {
				last, err = ai.Insert(repo, c)
			} else if err = repo.Create(c, do.Location{Parent: land, Zone: 1}); err == nil {
				last = c.ID()
			}
			if err != nil {
				return err
			}

			_, err = ai.To[Crop](repo, last).Harvest.SendAt(harvest, none{})
			require.NoError(w.t, err)
			if !grows.IsZero() {
				_, err = ai.To[Crop](repo, last).Grow.SendAt(grows, grows)
				require.NoError(w.t, err)
			}
		}
		return nil
	})
	return last
}

func (w *world) crop(id do.ID) *Crop { return stored[Crop](w, w.east, id) }

func TestTimesInThePastDecideTheOrder(t *testing.T) {
	everyDatabase(t, func(t *testing.T, db otpdtest.Option) {
		w := newCastleWorld(t, false, db)
		w.tell(func(_ context.Context, c *Castle) error {
			return errors.Join(
				c.orderAt(time.Time{}, "now"), c.orderAt(w.in(-time.Second), "second"),
				c.orderAt(w.in(-time.Hour), "hour"), c.orderAt(time.Time{}.Add(time.Hour), "antiquity"),
			)
		})
		w.Advance(soon)
		require.Equal(t, "antiquity hour second now", w.history())
	})
}

func TestChainKeepsItsOrderThroughADowntime(t *testing.T) {
	everyWay(t, withCrops, func(t *testing.T, w *world) {
		grows, harvest := w.in(10*time.Second), w.in(14500*time.Millisecond)
		crops := []do.ID{w.sow(1, do.ID{}, grows, harvest), w.sow(1, East, grows, harvest)}
		w.Kill("east")
		w.Kill("west")
		w.Advance(time.Minute)

		w.start(East)
		w.Advance(3 * time.Second)
		for _, id := range crops {
			require.EqualValues(t, 5, w.crop(id).Height)
		}
	})
}

func TestChainKeepsItsOrderWhileItsMapIsClosed(t *testing.T) {
	everyDatabase(t, func(t *testing.T, db otpdtest.Option) {
		w := newWorld(t, withCrops, db)
		id := w.sow(1, West, w.in(40*time.Second), w.in(44500*time.Millisecond))
		w.Kill("west")
		w.Advance(time.Minute)

		require.Len(t, w.messages(), 2)
		for _, m := range w.messages() {
			require.True(t, m.Parked)
			require.Equal(t, messagerow.Waiting, m.State)
			require.Equal(t, m.Due, m.Next)
			require.Equal(t, "it waits for the root #2", m.Error)
		}

		w.start(West)
		w.Advance(2*time.Second + soon)
		require.EqualValues(t, 5, w.crop(id).Height)
		require.Empty(t, w.messages())
	})
}

// requireOnTime sows crops in the east that are due one after the other, and checks when they are harvested.
func (w *world) requireOnTime(from time.Time) {
	w.t.Helper()
	var ids []do.ID
	due := func(i int) time.Time { return from.Add(time.Duration(i) * 400 * time.Millisecond) }
	for i := range 8 {
		ids = append(ids, w.sow(1, do.ID{}, time.Time{}, due(i)))
	}

	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 10 * time.Millisecond})
	w.Advance(due(10).Sub(w.Now()))
	for i, id := range ids {
		require.WithinDuration(w.t, due(i), w.crop(id).Harvested, 300*time.Millisecond, "crop %d", i)
	}
}

func TestChainsThatCatchUpHoldUpNoOtherTarget(t *testing.T) {
	w := newWorld(t, withCrops)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 10 * time.Millisecond})
	chain := w.sow(300, do.ID{}, w.in(-time.Hour), w.in(time.Hour))

	w.requireOnTime(w.in(3 * time.Second))
	require.Greater(t, w.crop(chain).Height, int32(1))
}

func TestClosedMapHoldsUpNoOtherMap(t *testing.T) {
	times := map[string]time.Duration{"its root is gone": time.Minute, "not yet": 10 * time.Second}
	for name, closedFor := range times {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, withCrops)
			ripe := w.in(closedFor)
			w.sow(1000, West, time.Time{}, ripe)
			w.Advance(5 * time.Second)
			w.Kill("west")
			w.requireOnTime(ripe.Add(100 * time.Millisecond))

			w.Advance(time.Minute)
			missed := w.sow(1, East, time.Time{}, w.in(time.Second))
			w.Kill("east")
			w.Advance(2 * time.Second)
			w.start(East)
			w.Advance(500 * time.Millisecond)
			require.NotZero(t, w.crop(missed).Harvested, "a new process does not visit them all again")

			w.SetDatabaseLink(otpdtest.Link{})
			w.start(West)
			w.Advance(3 * time.Second)
			require.Empty(t, w.messages())
		})
	}
}

func TestParkedMessageNoticesThatItsTargetIsGone(t *testing.T) {
	w := newWorld(t, withCrops)
	w.sow(40, West, time.Time{}, w.in(40*time.Second))
	last := w.sow(1, West, time.Time{}, w.in(41*time.Second))
	w.Kill("west")
	w.Advance(time.Minute)

	w.Do(w.east, func(context.Context) error { return ai.Remove(w.east, ai.Row[Crop]{ID: last}) })
	w.Advance(10 * time.Second)
	require.Len(t, w.messages(), 40)
}

func TestMessageForThePresentTimeKeepsItsPlace(t *testing.T) {
	w := newCastleWorld(t, false)
	w.Advance(300 * time.Nanosecond) // a real clock is hardly ever at a whole microsecond
	w.tell(func(_ context.Context, c *Castle) error {
		return errors.Join(c.Order.Send("a"), c.orderAt(w.west.Now(), "b"), c.Order.Send("c"))
	})
	w.Advance(soon)
	require.Equal(t, "a b c", w.history())
}

func TestZoneThatDoesNotLoadItsObjectsHoldsUpNoOtherTarget(t *testing.T) {
	w := newWorld(t, withCrops)
	ripe := w.in(10 * time.Second)

	// These rows name a place whose objects have been loaded without them.
	place := fields.Pair{Number: decl.PlaceField, Value: messagerow.Text(w.online(East).Location().String())}
	const stuck = 160 // more than a process serves at once
	for range stuck {
		id := w.sow(1, do.ID{}, time.Time{}, ripe)
		w.Do(w.tool, func(ctx context.Context) error {
			_, err := w.tool.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
				return &wire.DBSet{Context: c, DO: id, Fields: fields.MapOf(place)}
			})
			return err
		})
	}

	w.requireOnTime(ripe.Add(time.Second))
	require.Len(t, w.messages(), stuck)
}
