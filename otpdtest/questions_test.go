package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

type Entrant struct {
	do.Object
	Matches int32 `do:"required"`
}

type Bout struct {
	do.Object
}

// tourney has a lobby with a slow link, which runs two entrants, a pool for their bouts, and one client.
type tourney struct {
	*World
	lobby, pool *ai.Repository
	stays, goes do.ID
	session     do.Channel
}

func newTourney(t *testing.T) *tourney {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Entrant{}))
	require.NoError(t, registry.Class(Bout{}))

	w := &tourney{World: New(t, registry, Interests("any"))}
	w.lobby = w.AI("lobby")
	w.session = w.Client("flippy").Session().Channel()

	var err error
	w.pool, err = ai.Connect(w.Context("pool"), ai.Config{Registry: registry, Role: "bouts", Pool: true})
	require.NoError(t, err)

	for _, id := range []*do.ID{&w.stays, &w.goes} {
		w.Do(w.lobby, func(context.Context) error {
			entrant := &Entrant{}
			err := w.lobby.Create(entrant, do.Location{})
			*id = entrant.ID()
			return err
		})
	}

	w.SetLink("lobby", Link{RoundTrip: 20 * time.Millisecond})
	return w
}

// enter runs a handler that calls wait, and then counts a match for each entrant. One of them is deleted before the
// changes of the first run arrive.
func (w *tourney) enter(wait func(ctx context.Context) error) (runs int, err error) {
	err = w.lobby.DoWait(context.Background(), func(ctx context.Context) error {
		runs++
		if err := wait(ctx); err != nil {
			return err
		}

		for _, entrant := range ai.FindAll[Entrant](w.lobby) {
			entrant.Matches++
		}
		if runs > 1 {
			return nil
		}
		return w.deleteOne()
	})
	w.Advance(time.Second)
	return runs, err
}

// deleteOne has the pool delete an entrant. That overtakes whatever the lobby sends now.
func (w *tourney) deleteOne() error {
	return w.pool.Do(func(context.Context) error {
		return w.pool.Send(do.ObjectChannel(w.goes), &wire.DeleteRAM{DO: w.goes})
	})
}

func (w *tourney) matches() (n int32) {
	w.Do(w.lobby, func(context.Context) error {
		n = ai.Find[Entrant](w.lobby, w.stays).Matches
		return nil
	})
	return n
}

func errorOf[T any](_ T, err error) error { return err }

func TestHandlerRunsAgainAfterAQuestion(t *testing.T) {
	type C = context.Context
	questions := map[string]func(ctx C, w *tourney) error{
		"PlaceIn":       func(ctx C, w *tourney) error { return errorOf(w.lobby.PlaceIn(ctx, "bouts")) },
		"Children":      func(ctx C, w *tourney) error { return errorOf(w.lobby.Children(ctx, w.stays)) },
		"CountChildren": func(ctx C, w *tourney) error { return errorOf(w.lobby.CountChildren(ctx, w.stays)) },
		"CountZones":    func(ctx C, w *tourney) error { return errorOf(w.lobby.CountZones(ctx, w.stays, 1)) },
		"ActiveZones":   func(ctx C, w *tourney) error { return errorOf(w.lobby.ActiveZones(ctx, w.stays)) },
		"LocationOf":    func(ctx C, w *tourney) error { return errorOf(w.lobby.LocationOf(ctx, w.stays)) },
		"OwnerOf":       func(ctx C, w *tourney) error { return errorOf(w.lobby.OwnerOf(ctx, w.stays)) },
		"AIOf":          func(ctx C, w *tourney) error { return errorOf(w.lobby.AIOf(ctx, w.stays)) },
		"ClassOf":       func(ctx C, w *tourney) error { return errorOf(w.lobby.ClassOf(ctx, w.stays)) },
		"IsActive":      func(ctx C, w *tourney) error { return errorOf(w.lobby.IsActive(ctx, w.stays)) },
		"Remote":        func(ctx C, w *tourney) error { return errorOf(ai.Remote[Entrant](ctx, w.lobby, w.stays)) },
		"Offline":       func(ctx C, w *tourney) error { return errorOf(w.lobby.Offline(ctx, w.stays)) },
		"Presence":      func(ctx C, w *tourney) error { return errorOf(w.lobby.Session(w.session).Presence(ctx)) },
		"Data":          func(ctx C, w *tourney) error { return errorOf(w.lobby.Session(w.session).Data(ctx)) },
	}

	for name, ask := range questions {
		t.Run(name, func(t *testing.T) {
			w := newTourney(t)
			runs, err := w.enter(func(ctx C) error { return ask(ctx, w) })
			require.NoError(t, err)
			require.Equal(t, 2, runs)
			require.EqualValues(t, 1, w.matches())
		})

		t.Run(name+" after a change", func(t *testing.T) {
			w := newTourney(t)
			runs, err := w.enter(func(ctx C) error {
				ai.Find[Entrant](w.lobby, w.stays).Matches += 100
				return ask(ctx, w)
			})
			require.ErrorIs(t, err, ai.CodeNoObject)
			require.Equal(t, 1, runs)
			require.EqualValues(t, 100, w.matches())
		})
	}
}

// As after a query, a handler is only repeated if it would fail otherwise.
func TestHandlerThatOnlyAsksAndReadsRunsOnce(t *testing.T) {
	w := newTourney(t)
	require.NoError(t, w.lobby.Do(func(ctx context.Context) error {
		if err := w.lobby.Sleep(ctx, 15*time.Millisecond); err != nil {
			return err
		}
		for _, entrant := range ai.FindAll[Entrant](w.lobby) {
			entrant.Matches++
		}
		return w.deleteOne()
	}))
	w.Expect("deleted or unloaded")

	runs := 0
	w.Do(w.lobby, func(ctx context.Context) error {
		runs++
		_, err := w.lobby.Offline(ctx, w.stays)
		require.EqualValues(t, 1, ai.Find[Entrant](w.lobby, w.stays).Matches, "that change will be refused")
		return err
	})
	w.Advance(time.Second)
	require.Equal(t, 1, runs)
}

func TestHandlerDoesNotRunAgainAfterAnOrder(t *testing.T) {
	w := newTourney(t)
	runs, err := w.enter(func(ctx context.Context) error { return w.lobby.Session(w.session).Set(ctx, "team", "red") })
	require.ErrorIs(t, err, ai.CodeNoObject)
	require.Equal(t, 1, runs)
}

func TestRepeatedPlaceInMakesOneInstance(t *testing.T) {
	w := newTourney(t)
	runs, err := w.enter(func(ctx context.Context) error {
		place, err := w.lobby.PlaceIn(ctx, "bouts")
		if err != nil {
			return err
		}
		return w.lobby.CreateAs(&Bout{}, place)
	})
	require.NoError(t, err)
	require.Equal(t, 2, runs)

	w.Do(w.pool, func(context.Context) error {
		require.Len(t, ai.FindAll[Bout](w.pool), 1)
		return nil
	})
}
