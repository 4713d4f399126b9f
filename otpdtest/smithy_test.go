package otpdtest

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// The smithy is the world of the tests that a handler is all or nothing.

type Smithy struct{ do.Object }

type Smith struct {
	do.Object
	Gold    int32            `do:"required,db,broadcast,min=0"`
	Swords  int32            `do:"required,db,broadcast"`
	Ores    map[string]int32 `do:"required,db,broadcast"`
	Heat    int32            `do:"required,db,latest,broadcast"`
	Skill   int32            `do:"required,db,save=1m,broadcast"`
	Motto   string           `do:"ram,db"`
	Working bool             `do:"required,broadcast"`

	Work do.Call[struct{}, struct{}] `do:"clsend"`
	Ping do.Call[struct{}, struct{}] `do:"ai"`
	Pay  do.Message[int32]
}

type smithAI struct {
	Smith
	shop *smithShop

	hired bool
	once  sync.Once
	task  struct {
		name  string
		timer *ai.Timer
	}
	buffs map[string]*ai.Timer
}

func (s *smithAI) OnWork(ctx context.Context, none struct{}) (struct{}, error) {
	return none, s.shop.work(ctx, s)
}

func (*smithAI) OnPing(none struct{}) (struct{}, error) { return none, nil }
func (s *smithAI) OnPay(gold int32)                     { s.Gold += gold; s.shop.also(s) }
func (s *smithAI) OnDelete()                            { s.shop.also(s) }
func (*smithAI) OnPayGone(int32, do.ID)                 {}

type Anvil struct {
	do.Object `do:"persistent"`
	Dents     int32 `do:"required,db"`
}

type Spark struct {
	do.Object
	Loot int32 `do:"required"`
}

var smithyID = do.WellKnown(77)

func inSmithy() do.Location { return do.Location{Parent: smithyID, Zone: 1} }

// smithShop has the active smiths ann and bob, and the row of a third. Each has 100 gold.
type smithShop struct {
	*World
	t        *testing.T
	game     *ai.Repository
	ann, bob *smithAI
	absent   do.ID
	work     func(ctx context.Context, s *smithAI) error // is what OnWork does
	also     func(s *smithAI)                            // is called by OnPay and OnDelete
}

func (w *smithShop) classes() *do.Registry {
	r := do.NewRegistry()
	require.NoError(w.t, errors.Join(
		r.Class(Smithy{}), r.Class(Anvil{}), r.Class(Spark{}),
		r.Behave(func() *smithAI { return &smithAI{shop: w, buffs: map[string]*ai.Timer{}} }),
	))
	return r
}

func newSmithShop(t *testing.T) *smithShop {
	w := &smithShop{t: t, also: func(*smithAI) {}}
	w.World = New(t, w.classes(), Interests("any"))
	w.game = w.AI("game")
	w.Do(w.game, w.open)
	return w
}

func (w *smithShop) open(ctx context.Context) (err error) {
	if err := w.game.CreateWait(ctx, new(Smithy), ai.Place{ID: smithyID}); err != nil {
		return err
	}

	for _, smith := range []**smithAI{&w.ann, &w.bob, nil} {
		w.absent, err = w.game.CreateStored(ctx, &Smith{Gold: 100, Motto: "strike"}, ai.Place{})
		if err != nil || smith == nil {
			break
		}
		if *smith, err = ai.Activate[smithAI](ctx, w.game, w.absent, ai.Place{At: inSmithy()}); err != nil {
			break
		}
	}
	return err
}

// try runs a handler that has found ann, and lets a minute pass.
func (w *smithShop) try(handler func(ctx context.Context, ann *smithAI) error) error {
	defer w.Advance(time.Minute)

	return w.game.DoWait(w.t.Context(), func(ctx context.Context) error {
		return handler(ctx, ai.Find[smithAI](w.game, w.ann.ID()))
	})
}

// row returns what the database has of a smith.
func (w *smithShop) row(id do.ID) (s *Smith) {
	w.Do(w.game, func(ctx context.Context) error {
		row, err := ai.Load[Smith](ctx, w.game, id)
		s = row.Object
		return err
	})
	return s
}

// rival returns another process that watches the smithy.
func (w *smithShop) rival() *ai.Repository {
	r := w.AI("rival")
	w.Do(r, func(ctx context.Context) error {
		view, err := r.AddInterest(smithyID, 1)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	})
	return r
}

// contest has a rival give ann a coin while the change of the game's next handler is on its way.
func (w *smithShop) contest() {
	rival := w.rival()
	w.SetLink("game", Link{RoundTrip: 20 * time.Millisecond})
	rival.After(time.Millisecond, func(context.Context) error {
		ai.Find[Smith](rival, w.ann.ID()).Gold++
		return nil
	})
}
