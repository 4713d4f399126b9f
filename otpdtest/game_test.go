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
	"github.com/otpd/otpd/uberdog"
)

// Yard is the root of the tests' game, Dog what lives there.
type Yard struct {
	do.Object
	Open []do.Zone `do:"required,broadcast,open,default=[1]"`
}

type Dog struct {
	do.Object
	Name  string                  `do:"required,broadcast,max=24"`
	Hours int64                   `do:"required,broadcast"`
	Bark  do.Event[string]        `do:"broadcast,clsend,airecv,max=24"`
	Fetch do.Call[string, string] `do:"clsend"`
}

// Fence lets players in.
type Fence struct {
	do.Object
	Climb do.Call[string, bool] `do:"clsend"`
}

func fenceID() do.ID    { return do.WellKnown(1) }
func yard() do.Location { return do.Location{Parent: do.WellKnown(2), Zone: 1} }

type DogAI struct {
	Dog
	repo *ai.Repository
}

func (d *DogAI) OnFetch(ctx context.Context, what string) (string, error) {
	switch what {
	case "cat":
		return "", errors.New("dogs do not fetch cats")
	case "bone": // it lies near
		return "bone!", d.repo.Sleep(ctx, 100*time.Millisecond)
	}
	err := d.repo.Sleep(ctx, 3*time.Second) // it runs there and back
	return what + "!", err
}

func (d *DogAI) OnBark(ctx context.Context, what string) error {
	switch what {
	case "meow":
		return errors.New("a dog does not say meow")
	case "howl":
		if err := d.repo.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
		d.Hours += 100
	}
	return nil
}

type FenceUD struct {
	Fence
	repo *ai.Repository
}

func (f *FenceUD) OnClimb(ctx context.Context, _ string) (bool, error) {
	return true, f.repo.Session(ai.CallerOf(ctx).Channel).Establish(ctx)
}

func registry(t testing.TB) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(
		r.Class(Yard{}), r.Class(Dog{}), r.UberDOG(fenceID(), Fence{}, true),
		r.Behave(func() *DogAI { return &DogAI{} }), r.Behave(func() *FenceUD { return &FenceUD{} }),
	))
	return r
}

// kennel builds the world: what a real program runs, too.
func kennel(ctx context.Context, r *ai.Repository) error {
	if err := r.CreateWait(ctx, do.New[Yard](), ai.Place{ID: yard().Parent}); err != nil {
		return err
	}
	r.Every(time.Hour, func(ctx context.Context) error {
		for _, d := range ai.FindAll[DogAI](r) {
			d.Hours++
			if err := d.Save(); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(puppy(ctx, r), uberdog.Serve(r, fenceID(), &FenceUD{repo: r}))
}

func puppy(ctx context.Context, r *ai.Repository) error {
	d := do.New[DogAI]()
	d.Name, d.repo = "Rex", r
	return r.CreateWait(ctx, d, ai.Place{At: yard()})
}

// look opens an interest in the yard.
func look(ctx context.Context, c *client.Repository) error {
	view, err := c.AddInterest(yard().Parent, yard().Zone)
	if err != nil {
		return err
	}
	return view.Wait(ctx)
}

// climb is how players get in.
func climb(ctx context.Context, c *client.Repository) error {
	f, err := client.UberDOG[Fence](c, fenceID())
	if err == nil {
		_, err = f.Climb.Call(ctx, "me")
	}
	return err
}
