package server_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

// Hall counts, in memory alone, who has come and gone.
type Hall struct {
	do.Object
	Came int32 `do:"ram"`
	Left int32 `do:"ram"`
}

type Guest struct{ do.Object }

type GuestAI struct {
	Guest
	door *DoorUD
}

func (g *GuestAI) OnDelete() { g.door.hall().Left++ }

type Counts struct {
	Came, Left int32
	Motto      string
}

type Door struct {
	do.Object
	Enter do.Call[struct{}, Counts] `do:"clsend"`
}

type DoorUD struct {
	Door
	repo  *ai.Repository
	motto *string
}

func (d *DoorUD) hall() *Hall { return ai.Find[Hall](d.repo, do.WellKnown(2)) }

func (d *DoorUD) OnEnter(ctx context.Context, _ struct{}) (Counts, error) {
	s, g := d.repo.Session(ai.CallerOf(ctx).Channel), do.New[GuestAI]()
	g.door = d
	if err := s.Establish(ctx); err != nil {
		return Counts{}, err
	}
	if err := d.repo.CreateWait(ctx, g, ai.Place{At: do.Location{Parent: do.WellKnown(2), Zone: 1}, Owner: ai.CallerOf(ctx).Channel}); err != nil {
		return Counts{}, err
	}
	if err := s.AddObject(ctx, g.ID()); err != nil {
		return Counts{}, err
	}
	h := d.hall()
	h.Came++
	return Counts{h.Came, h.Left, *d.motto}, nil
}

func classes(r *do.Registry) error {
	return errors.Join(r.Class(Hall{}), r.Class(Guest{}), r.UberDOG(do.WellKnown(1), Door{}, true))
}

func game() server.Game {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	door := &DoorUD{motto: flags.String("motto", "", "what the door says")}
	flags.Int("seats", 1, "a number")
	return server.Game{
		Name: "hall", Flags: flags, Page: fstest.MapFS{"index.html": {Data: []byte("the hall")}},
		Classes: func(r *do.Registry) error {
			return errors.Join(classes(r), r.Behave(func() *GuestAI { return &GuestAI{door: door} }), r.Behave(func() *DoorUD { return door }))
		},
		Start: func(repo *ai.Repository) error {
			door.repo = repo
			return uberdog.Serve(repo, do.WellKnown(1), door)
		},
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			if door.hall() == nil {
				if err := repo.CreateWait(ctx, do.New[Hall](), ai.Place{ID: do.WellKnown(2)}); err != nil {
					return err
				}
			}
			fmt.Println("the hall stands")
			return nil
		},
	}
}

// asGame makes the test binary the game's program.
const asGame = "SERVER_TEST_AS_GAME"

// moreFlags has the names of further flags of that program.
const moreFlags = "SERVER_TEST_MORE_FLAGS"

func TestMain(m *testing.M) {
	if os.Getenv(asGame) != "" {
		g := game()
		for name := range strings.FieldsSeq(os.Getenv(moreFlags)) {
			g.Flags.Func(name, "", func(value string) error {
				_, err := fmt.Printf("the game's %s is %s\n", name, value)
				return err
			})
		}
		server.Main(g)
	}
	if os.Getenv(asTwoMaps) != "" {
		server.Main(twoMaps())
	}
	if os.Getenv(asTally) != "" {
		server.Main(tallyGame())
	}
	if os.Getenv(asQuarry) != "" {
		server.Main(quarryGame())
	}
	if number := os.Getenv(asRelease); number != "" {
		server.Main(release(number))
	}
	os.Exit(testpg.Main(m))
}
