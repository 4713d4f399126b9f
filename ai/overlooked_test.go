package ai_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/otpdtest"
)

type Square struct{ do.Object }

// Crier is seen by those on the square, and tells all.
type Crier struct {
	do.Object
	Name string           `do:"required,broadcast,max=24"`
	Cry  do.Event[string] `do:"broadcast,max=100"`
}

type CrierAI struct {
	Crier
	book map[string]int // that the program gives it
}

// Town speaks to players before they are in the world.
type Town struct {
	do.Object
	Notice do.Event[string] `do:"broadcast,max=100"`
}

type TownUD struct{ Town }

// Shop has a call.
type Shop struct {
	do.Object
	Buy do.Call[string, string] `do:"clsend,max=24"`
}

type ShopAI struct{ Shop }

// Buy looks like the answer to the call, and is none.
func (s *ShopAI) Buy(string) (string, error) { return "bread", nil }

// ears is what a client's behaviours hear.
type ears struct{ heard []string }

type HeardCrier struct {
	Crier
	*ears
}

func (c *HeardCrier) OnCry(text string) { c.heard = append(c.heard, "crier: "+text) }

type HeardTown struct {
	Town
	*ears
}

func (c *HeardTown) OnNotice(text string) { c.heard = append(c.heard, "town: "+text) }

var (
	square = do.Location{Parent: do.WellKnown(10), Zone: 1}
	townID = do.WellKnown(11)
)

func classes(t *testing.T, behaviours ...any) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Square{}), r.Class(Crier{}), r.Class(Shop{}), r.UberDOG(townID, Town{}, true)))
	for _, b := range behaviours {
		require.NoError(t, r.Behave(b))
	}
	return r
}

// put makes objects on the square.
func put(r *ai.Repository, objects ...any) func(context.Context) error {
	return func(ctx context.Context) error {
		if ai.Find[Square](r, square.Parent) == nil {
			if err := r.CreateAs(do.New[Square](), ai.Place{ID: square.Parent}); err != nil {
				return err
			}
		}
		for _, o := range objects {
			if err := r.Create(o, square); err != nil {
				return err
			}
		}
		return nil
	}
}

// An event to do.AllClients reaches players wherever they are. An event of an object reaches all logged-in players. An event of
// an UberDOG also reaches clients before their login, and without an interest.
func TestWordToEverybody(t *testing.T) {
	all := &ears{}
	w := otpdtest.New(t, classes(t,
		func() *CrierAI { return &CrierAI{} }, func() *TownUD { return &TownUD{} },
		func() *HeardCrier { return &HeardCrier{ears: all} }, func() *HeardTown { return &HeardTown{ears: all} },
	), otpdtest.Interests("any"))
	r := w.AI("game")
	crier := do.New[CrierAI]()
	w.Do(r, put(r, crier))
	require.NoError(t, r.Serve(townID, do.New[TownUD]()))
	w.Client("there", w.LetIn, func(ctx context.Context, c *client.Repository) error {
		view, err := c.AddInterest(square.Parent, square.Zone)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	})
	elsewhere := w.Client("elsewhere", w.LetIn)
	w.Client("at the door")
	for range 2 {
		all.heard = nil
		w.Do(r, func(context.Context) error { return crier.Cry.SendTo(do.AllClients(), "noon") })
		require.Equal(t, []string{"crier: noon", "crier: noon"}, all.heard)
	}
	require.Nil(t, client.Find[Crier](elsewhere, crier.ID()), "it was there for the event only")
	// Any process may speak for an UberDOG, whether it serves it or not.
	for _, speaker := range []*ai.Repository{r, w.AI("operator")} {
		all.heard = nil
		w.Do(speaker, func(context.Context) error {
			town, err := ai.UberDOG[Town](speaker, townID)
			if err != nil {
				return err
			}
			return town.Notice.SendTo(do.AllClients(), "we close at ten")
		})
		require.Equal(t, []string{"town: we close at ten", "town: we close at ten", "town: we close at ten"}, all.heard)
	}
}

// An object is found by its class, too, and has what the function given to Behave puts into a behaviour, though New made it.
func TestObjectsWithABehaviour(t *testing.T) {
	book := map[string]int{"bread": 3}
	w := otpdtest.New(t, classes(t, func() *CrierAI { return &CrierAI{book: book} }), otpdtest.Interests("any"))
	r := w.AI("game")
	c := do.New[CrierAI]()
	w.Do(r, put(r, c))
	require.Equal(t, 3, c.book["bread"])
	require.Equal(t, []*Crier{&c.Crier}, ai.FindAll[Crier](r))
	require.Equal(t, []*CrierAI{c}, ai.FindAll[CrierAI](r))
	require.Same(t, &c.Crier, ai.Find[Crier](r, c.ID()))
	require.Nil(t, ai.Find[Shop](r, c.ID()))
	w.Do(r, func(context.Context) error {
		found := ai.Find[Crier](r, c.ID())
		found.Name = "Joe"
		return found.Save()
	})
	require.Equal(t, "Joe", c.Name)
}

// CrierLogic is for clients by its name, which its author overlooked.
type CrierLogic struct{ Crier }

// What compiles and would do nothing is an error in dev mode. Otherwise it is said once, when the first such object runs.
func TestOverlookedIsSaid(t *testing.T) {
	for _, test := range []struct {
		behave any
		object func() any
		want   string
	}{
		{func() *ShopAI { return &ShopAI{} }, func() any { return do.New[ShopAI]() }, "nothing answers the call Shop.Buy: ShopAI has a method Buy: call it OnBuy"},
		{func() *CrierAI { return &CrierAI{} }, func() any { return do.New[Crier]() }, "a Crier has none of the methods of CrierAI: make it by do.New[CrierAI]"},
		{func() *CrierLogic { return &CrierLogic{} }, func() any { return do.New[Crier]() }, "CrierLogic is for clients, because its name does not end in AI: call it CrierLogicAI"},
	} {
		c := testcluster.New(t)
		r, _ := join(t, c, true, classes(t, test.behave))
		err := r.DoWait(t.Context(), put(r, test.object()))
		require.ErrorContains(t, err, test.want)
		require.ErrorIs(t, err, do.ErrOverlooked)

		r, log := join(t, c, false, classes(t, test.behave))
		for range 2 {
			require.NoError(t, r.DoWait(t.Context(), put(r, test.object(), test.object())))
		}
		require.Equal(t, 1, strings.Count(log(), "overlooked"), "%s", log())
		require.Contains(t, log(), "level=WARN")
		require.Contains(t, log(), test.want)
	}
}

// join runs an AI, whose log can be read on its loop's word.
func join(t *testing.T, c *testcluster.Cluster, dev bool, registry *do.Registry) (r *ai.Repository, log func() string) {
	var text strings.Builder
	r, err := ai.Connect(t.Context(), ai.Config{Director: c.Director, Registry: registry, Dev: dev, Log: slog.New(slog.NewTextHandler(&text, nil))})
	require.NoError(t, err)
	c.Run(r.Run)
	return r, func() (said string) {
		require.NoError(t, r.DoWait(t.Context(), func(context.Context) error { said = text.String(); return nil }))
		return said
	}
}

// An UberDOG of another class than the schema has at the id understands nobody.
func TestServeTheWrongUberDOG(t *testing.T) {
	c := testcluster.New(t)
	for _, dev := range []bool{true, false} {
		r, log := join(t, c, dev, classes(t))
		serve := func(context.Context) error {
			return errors.Join(r.Serve(townID, do.New[Crier]()), r.Serve(do.WellKnown(12), do.New[Town]()))
		}
		err := r.DoWait(t.Context(), serve)
		said := log()
		if dev {
			require.ErrorIs(t, err, do.ErrOverlooked)
			said = err.Error()
		} else {
			require.NoError(t, err)
		}
		require.Contains(t, said, "the schema has the class Town there, not Crier")
		require.Contains(t, said, "the schema has no UberDOG there: bind Town to it by Registry.UberDOG")
	}
}
