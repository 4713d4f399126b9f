package otpdtest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// Pilgrim collects alms, by a call or by a set under review.
type Pilgrim struct {
	do.Object
	Alms int32               `do:"required,db"`
	Vow  int32               `do:"required,ownsend,ownrecv,review"`
	Beg  do.Call[bool, bool] `do:"ownsend"`
}

type PilgrimAI struct {
	Pilgrim
	code ai.Code
}

// collect pays, and then fails as a request about a missing object does.
func (p *PilgrimAI) collect(ctx context.Context) error {
	p.Alms++
	if err := p.Commit(ctx); err != nil {
		return err
	}
	return &ai.Error{Code: p.code}
}

func (p *PilgrimAI) OnBeg(ctx context.Context, _ bool) (bool, error) { return false, p.collect(ctx) }

func (p *PilgrimAI) ValidateVow(ctx context.Context, _ int32) error { return p.collect(ctx) }

// pilgrimage is a player whose pilgrim stands in a valley. Another AI runs the summit.
type pilgrimage struct {
	*World
	valley, summit *ai.Repository
	player         *client.Repository
	id             do.ID
}

func newPilgrimage(t *testing.T, code ai.Code, options ...Option) *pilgrimage {
	classes := func() *do.Registry {
		r := do.NewRegistry()
		require.NoError(t, r.Class(Stash{}))
		require.NoError(t, r.Behave(func() *PilgrimAI { return &PilgrimAI{code: code} }))
		return r
	}
	w := new(pilgrimage)
	w.World = New(t, classes(), options...)
	for i, repo := range []**ai.Repository{&w.valley, &w.summit} {
		name := fmt.Sprint("map", i)
		r, err := ai.Connect(w.Context(name), ai.Config{Registry: classes()})
		require.NoError(t, err)
		*repo = r
		w.Do(r, func(ctx context.Context) error {
			return r.CreateWait(ctx, &Stash{}, ai.Place{ID: do.WellKnown(uint64(1 + i))})
		})
	}

	w.player = w.Client("player", w.LetIn)
	w.Do(w.valley, func(ctx context.Context) (err error) {
		if w.id, err = w.valley.CreateStored(ctx, &Pilgrim{}, ai.Place{}); err != nil {
			return err
		}
		at := ai.Place{At: aboard(do.WellKnown(1)), NoAI: true, Owner: w.player.Session().Channel()}
		_, err = w.valley.Activate(ctx, w.id, at)
		return err
	})
	w.Advance(time.Second)
	w.SetLink("map0", Link{RoundTrip: 4 * time.Millisecond})
	return w
}

// A handler pays, and then fails with a code that also means "this AI does not run the object". Meanwhile the object
// gets another AI.
func TestCallWithAnEffectIsNotPassedOn(t *testing.T) {
	t.Parallel()
	changes := map[string]func(w *pilgrimage){
		"portal": func(w *pilgrimage) {
			require.NoError(w.t, w.valley.Do(func(context.Context) error {
				return ai.Find[PilgrimAI](w.valley, w.id).Move(aboard(do.WellKnown(2)))
			}))
		},
		"takeover": func(w *pilgrimage) {
			require.NoError(w.t, w.summit.Do(func(ctx context.Context) error { return w.summit.TakeOver(ctx, w.id) }))
		},
	}
	requests := map[string]func(ctx context.Context, p *Pilgrim){
		"call": func(ctx context.Context, p *Pilgrim) {
			if _, err := p.Beg.Call(ctx, true); err == nil {
				t.Error("the call has not failed")
			}
		},
		"review": func(_ context.Context, p *Pilgrim) { p.Vow++ },
	}

	for how, change := range changes {
		for what, request := range requests {
			for _, code := range []ai.Code{ai.CodeNoObject, ai.CodeGone, ai.CodeNoAI} {
				t.Run(fmt.Sprint(what, " ", how, " ", code.Name()), func(t *testing.T) {
					for gap := 2; gap < 9; gap += 2 {
						w := newPilgrimage(t, code, Shards(1+gap%4))
						if what == "review" {
							w.Expect("handler=review")
							w.Expect("set Pilgrim")
						}
						require.NoError(t, w.player.Do(func(ctx context.Context) error {
							request(ctx, client.Find[Pilgrim](w.player, w.id))
							return nil
						}))
						w.Advance(time.Duration(gap) * time.Millisecond)
						change(w)
						w.Advance(time.Second)

						w.Do(w.summit, func(context.Context) error {
							require.EqualValues(t, 1, ai.Find[PilgrimAI](w.summit, w.id).Alms, "gap %d ms", gap)
							return nil
						})
					}
				})
			}
		}
	}
}
