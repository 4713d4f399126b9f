package otpdtest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// Library can be larger than a frame.
type Library struct {
	do.Object
	A, B, C, D, E, F, G, H, I, J, K, L, M, N, O, P, Q, R string `do:"required,broadcast"`

	Sign string `do:"required,broadcast"`
}

type Reader struct {
	do.Object
	Favourites []do.ID `do:"required,ownrecv,watch"`
}

const shelfBytes = 1_000_000

func (l *Library) shelves() []*string {
	return []*string{&l.A, &l.B, &l.C, &l.D, &l.E, &l.F, &l.G, &l.H, &l.I, &l.J, &l.K, &l.L, &l.M, &l.N, &l.O, &l.P, &l.Q, &l.R}
}

func (l *Library) fill(shelves int) *Library {
	for _, s := range l.shelves()[:shelves] {
		*s = strings.Repeat("x", shelfBytes)
	}
	l.Sign = "open"
	return l
}

// town has a player, and libraries that reach it in some way.
type town struct {
	*World
	game      *ai.Repository
	player    *client.Repository
	libraries []do.ID
}

func (w *town) zone(z do.Zone) do.Location { return do.Location{Parent: arenaID(), Zone: z} }

func (w *town) build(n, shelves int, at do.Zone) {
	w.Do(w.game, func(context.Context) (err error) {
		for range n {
			l := do.New[Library]().fill(shelves)
			err = errors.Join(err, w.game.Create(l, w.zone(at)))
			w.libraries = append(w.libraries, l.ID())
		}
		return err
	})
}

func (w *town) each(f func(ctx context.Context, l *Library) error) {
	w.Do(w.game, func(ctx context.Context) (err error) {
		for _, id := range w.libraries {
			err = errors.Join(err, f(ctx, ai.Find[Library](w.game, id)))
		}
		return err
	})
}

func (w *town) look() {
	w.Do(w.player, func(ctx context.Context) error {
		view, err := w.player.AddInterest(arenaID(), 1)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	})
}

func TestLargeObjectsArriveOnce(t *testing.T) {
	t.Parallel()
	for name, reach := range map[string]func(w *town, n, shelves int){
		"in a zone that opens": func(w *town, n, shelves int) { w.build(n, shelves, 1); w.look() },
		"created in view":      func(w *town, n, shelves int) { w.look(); w.build(n, shelves, 1) },
		"moving in": func(w *town, n, shelves int) {
			w.look()
			w.build(n, shelves, 2)
			w.each(func(_ context.Context, l *Library) error { return l.Move(w.zone(1)) })
		},
		"filled in view": func(w *town, n, shelves int) {
			w.build(n, 0, 1)
			w.look()
			w.each(func(_ context.Context, l *Library) error { l.fill(shelves); return nil })
		},
		"owned": func(w *town, n, shelves int) {
			w.build(n, shelves, 2)
			w.each(func(ctx context.Context, l *Library) error {
				return w.game.SetOwner(ctx, l.ID(), w.player.Session().Channel())
			})
		},
		"watched": func(w *town, n, shelves int) {
			w.build(n, shelves, 2)
			w.Do(w.game, func(context.Context) error {
				return w.game.CreateAs(&Reader{Favourites: w.libraries}, ai.Place{At: w.zone(3), Owner: w.player.Session().Channel()})
			})
		},
	} {
		for size, c := range map[string]struct{ n, shelves int }{"two above the backlog": {2, 2}, "one above a frame": {1, 18}} {
			t.Run(name+"/"+size, func(t *testing.T) {
				classes := do.NewRegistry()
				require.NoError(t, errors.Join(classes.Class(Arena{}), classes.Class(Library{}), classes.Class(Reader{})))
				w := &town{World: New(t, classes, Interests("any"))}
				w.game, w.player = w.AI("game", buildArena), w.Client("flippy", w.LetIn)
				reach(w, c.n, c.shelves)
				w.Advance(time.Second)
				for _, id := range w.libraries {
					l := client.Find[Library](w.player, id)
					require.NotNil(t, l)
					require.Equal(t, "open", l.Sign)
					for i, s := range l.shelves()[:c.shelves] {
						require.Equal(t, shelfBytes, len(*s), "shelf %d", i)
					}
				}
				require.InDelta(t, c.n*c.shelves*shelfBytes, w.player.Traffic().BytesIn, shelfBytes/10)
			})
		}
	}
}
