package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"testing"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// pkg.go.dev shows an example as a whole program only if its file declares everything that it uses.

type Pasture struct {
	do.Object
	Open []do.Zone `do:"required,broadcast,open,default=[1]"` // clients may look into zone 1
}

type Pony struct {
	do.Object
	Name   string                `do:"required,broadcast,ownsend,max=24"`
	Apples int32                 `do:"required,broadcast"`
	Feed   do.Call[int32, int32] `do:"clsend"`
}

// PonyAI is a Pony on the server.
type PonyAI struct{ Pony }

func (p *PonyAI) OnFeed(apples int32) (int32, error) {
	if apples < 1 || apples > 3 {
		return 0, errors.New("a pony eats one to three apples")
	}
	p.Apples += apples
	return p.Apples, nil
}

// DistributedPony is a Pony in a client. Its On methods run when a field changes.
type DistributedPony struct{ Pony }

func (p *DistributedPony) OnApples(before int32) {
	fmt.Println(p.Name, "eats", p.Apples-before, "apples")
}

var paddock = do.Location{Parent: do.WellKnown(1), Zone: 1}

// A client looks into a zone, and calls an object there. It hears of the change before it gets the answer.
func Example() {
	world, _, end := examplePasture()
	defer end()
	repo := world.Client("ann", world.LetIn) // a real client calls Dial, and logs in

	err := repo.DoWait(context.Background(), func(ctx context.Context) error {
		interest, err := repo.AddInterest(paddock.Parent, paddock.Zone)
		if err != nil {
			return err
		}
		if err := interest.Wait(ctx); err != nil {
			return err
		}

		pony := client.FindAll[DistributedPony](repo)[0]
		total, err := pony.Feed.Call(ctx, 2)
		if err != nil {
			return err
		}
		fmt.Println("apples so far:", total)
		return nil
	})
	if err != nil {
		fmt.Println(err)
	}
	// Output:
	// Clover eats 2 apples
	// apples so far: 2
}

func ExampleRepository_AddInterest() {
	world, _, end := examplePasture()
	defer end()
	repo := world.Client("ann", world.LetIn) // a real client calls Dial, and logs in

	world.Do(repo, func(ctx context.Context) error {
		fmt.Println("ponies in view:", len(client.FindAll[Pony](repo)))

		interest, err := repo.AddInterest(paddock.Parent, paddock.Zone)
		if err != nil {
			return err
		}
		if err := interest.Wait(ctx); err != nil {
			return err
		}

		fmt.Println("ponies in view:", len(client.FindAll[Pony](repo)))
		return nil
	})
	// Output:
	// ponies in view: 0
	// ponies in view: 1
}

// The server gives the player a pony. Its owner may assign to the fields that have the keyword ownsend.
func ExampleAwaitOwn() {
	world, game, end := examplePasture()
	defer end()
	repo := world.Client("ann", world.LetIn) // a real client calls Dial, and logs in

	onServer := ai.FindAll[Pony](game)[0]
	world.Do(game, func(ctx context.Context) error {
		return game.SetOwner(ctx, onServer.ID(), repo.Session().Channel())
	})

	world.Do(repo, func(ctx context.Context) error {
		pony, err := client.AwaitOwn[DistributedPony](ctx, repo)
		if err != nil {
			return err
		}
		fmt.Println("Ann owns", pony.Name)

		pony.Name = "Thunder"
		return pony.Save()
	})

	fmt.Println("the server now calls it", onServer.Name)
	// Output:
	// Ann owns Clover
	// the server now calls it Thunder
}

// examplePasture starts a simulated server, with one pony in the paddock.
func examplePasture() (world *otpdtest.World, game *ai.Repository, end func()) {
	registry := do.NewRegistry()
	err := errors.Join(
		registry.Class(Pasture{}),
		registry.Class(Pony{}),
		registry.Behave(func() *PonyAI { return &PonyAI{} }),
		registry.Behave(func() *DistributedPony { return &DistributedPony{} }),
	)
	if err != nil {
		log.Fatal(err)
	}

	t := new(exampleT)
	world = otpdtest.New(t, registry)
	game = world.AI("game", func(ctx context.Context, game *ai.Repository) error {
		if err := game.CreateWait(ctx, do.New[Pasture](), ai.Place{ID: paddock.Parent}); err != nil {
			return err
		}

		pony := do.New[PonyAI]()
		pony.Name = "Clover"
		return game.Create(pony, paddock)
	})
	return world, game, t.end
}

// exampleT stands in for the *testing.T that package otpdtest needs, because an example has none.
type exampleT struct {
	testing.TB
	end func()
}

func (*exampleT) Helper()                           {}
func (*exampleT) Failed() bool                      { return false }
func (t *exampleT) Cleanup(end func())              { t.end = end }
func (*exampleT) Logf(format string, args ...any)   { fmt.Printf(format+"\n", args...) }
func (*exampleT) Errorf(format string, args ...any) { fmt.Printf(format+"\n", args...) }
func (*exampleT) Fatalf(format string, args ...any) { log.Panicf(format, args...) }
