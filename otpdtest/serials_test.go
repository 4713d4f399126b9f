package otpdtest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// overHalfARound is more changes than a 16-bit serial can tell from going back.
const overHalfARound = 33_000

func TestRepeatedInputsFreezeNobody(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	other, p := a.join("other", 0, 0, Link{}), a.join("repeater", 2, 0, Link{})
	p.hold(Stick{X: 1}, 200*time.Millisecond)
	p.rest()

	for i := range overHalfARound {
		p.me.Stick.First = p.me.Body.Input
		p.me.Stick.Inputs = []Stick{{X: int8(i % 2)}}
		require.NoError(t, p.me.Save())
		a.Advance(1100 * time.Microsecond)
	}

	p.hold(Stick{Y: 1}, time.Second)
	p.rest()
	require.Equal(t, p.me.Body, client.Find[Runner](other.c, p.me.ID()).Body)
}

// Sleeper has latest fields for different audiences.
type Sleeper struct {
	do.Object
	Hunger int32 `do:"required,airecv,ownsend,latest"`
	Pulse  int32 `do:"required,ownrecv,latest"`
	Steps  int32 `do:"required,broadcast,ownrecv,latest"`
	Dreams int32 `do:"ram,broadcast,ownrecv,latest"` // has no value until the end
}

func TestChangesThatSomeDoNotHearFreezeNobody(t *testing.T) {
	t.Parallel()
	for _, changing := range []string{"Hunger", "Pulse", "Hunger by the owner"} {
		t.Run(changing, func(t *testing.T) {
			t.Parallel()
			classes := do.NewRegistry()
			require.NoError(t, errors.Join(classes.Class(Arena{}), classes.Class(Sleeper{})))
			w := New(t, classes)
			game, owner, viewer := w.AI("game", buildArena), w.Client("owner", w.LetIn), w.Client("viewer", w.LetIn)

			sleeper, neighbor := do.New[Sleeper](), do.New[Sleeper]()
			at := do.Location{Parent: arenaID(), Zone: arenaGrid().Start}
			w.Do(game, func(ctx context.Context) error {
				require.NoError(t, game.CreateWait(ctx, sleeper, ai.Place{At: at, Owner: owner.Session().Channel()}))
				return game.CreateWait(ctx, neighbor, ai.Place{At: at, Owner: viewer.Session().Channel()})
			})
			w.Do(viewer, func(context.Context) error {
				_, err := viewer.Follow(&client.Find[Sleeper](viewer, neighbor.ID()).Object, 0)
				return err
			})
			change := func(f func(*Sleeper)) {
				w.Do(game, func(context.Context) error {
					f(ai.Find[Sleeper](game, sleeper.ID()))
					return nil
				})
			}
			change(func(s *Sleeper) { s.Steps = 1 })

			owned := client.Find[Sleeper](owner, sleeper.ID())
			for range overHalfARound {
				switch changing {
				case "Hunger":
					change(func(s *Sleeper) { s.Hunger++ })
				case "Pulse":
					change(func(s *Sleeper) { s.Pulse++ })
				default:
					owned.Hunger++
					require.NoError(t, owned.Save())
					w.Advance(2 * time.Millisecond)
				}
			}

			change(func(s *Sleeper) { s.Steps, s.Dreams = 2, 3 })
			w.Advance(time.Second)
			for _, s := range []*Sleeper{sleeper, owned, client.Find[Sleeper](viewer, sleeper.ID())} {
				require.Equal(t, []int32{2, 3}, []int32{s.Steps, s.Dreams})
			}
		})
	}
}
