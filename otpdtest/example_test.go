package otpdtest_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"testing"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// pkg.go.dev shows an example as a whole program only if its file declares everything that it uses.

type Bakery struct {
	do.Object
	Open []do.Zone `do:"required,broadcast,open,default=[1]"` // clients may look into zone 1
}

type Oven struct {
	do.Object
	Buns int32                 `do:"required,broadcast"`
	Take do.Call[int32, int32] `do:"clsend"`
}

// OvenAI is the Oven on the server.
type OvenAI struct{ Oven }

// OnTake hands out buns, and answers how many are left.
func (o *OvenAI) OnTake(buns int32) (int32, error) {
	if buns < 1 || buns > o.Buns {
		return 0, fmt.Errorf("cannot take %d of %d buns", buns, o.Buns)
	}
	o.Buns -= buns
	return o.Buns, nil
}

var bakehouse = do.Location{Parent: do.WellKnown(1), Zone: 1}

func bakeryClasses() *do.Registry {
	r := do.NewRegistry()
	err := errors.Join(r.Class(Bakery{}), r.Class(Oven{}), r.Behave(func() *OvenAI { return &OvenAI{} }))
	if err != nil {
		log.Fatal(err)
	}
	return r
}

// buildBakery creates the world: an oven with three buns, which bakes another each minute.
func buildBakery(ctx context.Context, repo *ai.Repository) error {
	if err := repo.CreateWait(ctx, do.New[Bakery](), ai.Place{ID: bakehouse.Parent}); err != nil {
		return err
	}

	oven := do.New[OvenAI]()
	oven.Buns = 3
	repo.Every(time.Minute, func(context.Context) error {
		ai.Find[OvenAI](repo, oven.ID()).Buns++
		return nil
	})
	return repo.Create(oven, bakehouse)
}

// enterBakery lets a client see the oven.
func enterBakery(ctx context.Context, c *client.Repository) error {
	interest, err := c.AddInterest(bakehouse.Parent, bakehouse.Zone)
	if err != nil {
		return err
	}
	return interest.Wait(ctx)
}

// One player acts, and the test checks what another player has seen.
func Example() {
	t := new(exampleT) // in a test, use its own t
	w := otpdtest.New(t, bakeryClasses())
	defer t.end()

	w.AI("game", buildBakery)
	ann := w.Client("ann", w.LetIn, enterBakery)
	w.Client("bob", w.LetIn, enterBakery)

	w.Do(ann, func(ctx context.Context) error {
		_, err := client.FindAll[Oven](ann)[0].Take.Call(ctx, 2)
		return err
	})

	fmt.Print(w.Saw("bob"))
	// Output:
	// Oven enters Bakery/1 {Buns:3}
	// Oven.Buns 3 -> 1
}

// Call returns the handler's answer or its error. The error does not fail the test.
func ExampleCall() {
	t := new(exampleT) // in a test, use its own t
	w := otpdtest.New(t, bakeryClasses())
	defer t.end()

	w.AI("game", buildBakery)
	ann := w.Client("ann", w.LetIn, enterBakery)
	oven := client.FindAll[Oven](ann)[0]

	fmt.Println(otpdtest.Call(ann, &oven.Take, 2))
	fmt.Println(otpdtest.Call(ann, &oven.Take, 2))
	// Output:
	// 1 <nil>
	// 0 refused by the game: cannot take 2 of 1 buns
}

// The game's timers follow the world's clock, so the test does not wait for them.
func ExampleWorld_Advance() {
	t := new(exampleT) // in a test, use its own t
	w := otpdtest.New(t, bakeryClasses())
	defer t.end()

	game := w.AI("game", buildBakery)
	w.Advance(5 * time.Minute)

	fmt.Println(ai.FindAll[Oven](game)[0].Buns, "buns")
	// Output: 8 buns
}

func ExampleWorld_SetLink() {
	t := new(exampleT) // in a test, use its own t
	w := otpdtest.New(t, bakeryClasses())
	defer t.end()

	w.AI("game", buildBakery)
	ann := w.Client("ann", w.LetIn, enterBakery)
	oven := client.FindAll[Oven](ann)[0]
	w.SetLink("ann", otpdtest.Link{RoundTrip: 200 * time.Millisecond})

	start := w.Now()
	if _, err := otpdtest.Call(ann, &oven.Take, 1); err != nil {
		fmt.Println(err)
	}
	fmt.Println("the call took", w.Now().Sub(start))
	// Output: the call took 200ms
}

// When an AI without a role crashes, its objects are deleted.
func ExampleWorld_Kill() {
	t := new(exampleT) // in a test, use its own t
	w := otpdtest.New(t, bakeryClasses())
	defer t.end()

	w.AI("game", buildBakery)
	ann := w.Client("ann", w.LetIn, enterBakery)
	fmt.Println("ovens in view:", len(client.FindAll[Oven](ann)))

	w.Kill("game")
	fmt.Println("ovens in view:", len(client.FindAll[Oven](ann)))
	// Output:
	// ovens in view: 1
	// ovens in view: 0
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
