package manual

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// secrets.md: the recipe for fog of war.

type Ranger struct {
	do.Object `do:"aimove"`
	Pos       Tile    `do:"required,db,broadcast,position"`
	Team      uint32  `do:"required,broadcast,partyid"`
	Hidden    bool    `do:"required,hidden,default=true"`
	Sight     []do.ID `do:"required,ownrecv,watch,seehidden"`
}

type Cart struct {
	do.Object
	Pos Tile `do:"required,broadcast,position"`
}

func startLooking(repo *ai.Repository) {
	ai.TickEach(repo, 200*time.Millisecond, func(_ context.Context, r *Ranger, _ time.Duration) error {
		r.Sight = r.Sight[:0]
		for _, other := range inSight(repo, r) {
			r.Sight = append(r.Sight, other.ID())
		}
		slices.SortFunc(r.Sight, do.ID.Compare) // the list is sent only when somebody comes or goes
		return nil
	})
}

func inSight(repo *ai.Repository, r *Ranger) (seen []*Ranger) {
	from, eye := &r.Object, r.Pos
	if cart := ai.Find[Cart](repo, r.Location().Parent); cart != nil {
		from, eye = &cart.Object, cart.Pos
		seen = ai.In[Ranger](repo, cart.ID())
	}

	for _, other := range ai.Near[Ranger](repo, from, 12) {
		if lineOfSight(eye, other.Pos) {
			seen = append(seen, other)
		}
	}
	for _, cart := range ai.Near[Cart](repo, from, 12) {
		if lineOfSight(eye, cart.Pos) {
			seen = append(seen, ai.In[Ranger](repo, cart.ID())...)
		}
	}
	return seen
}

type rangerPlayer struct {
	id     do.ID
	client *client.Repository
}

func (p rangerPlayer) sees(other rangerPlayer) bool {
	return client.Find[Ranger](p.client, other.id) != nil
}

func newFoggyMoor(t *testing.T) *moorGame {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Moor{}), classes.Class(Cart{}), classes.Class(Ranger{})))

	g := &moorGame{t: t, World: otpdtest.New(t, classes)}
	g.repo = g.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, &Moor{Cells: moorCells}, ai.Place{ID: do.WellKnown(1)})
	})
	startLooking(g.repo)
	return g
}

// logIn stores a ranger, and activates it for a new client.
func (g *moorGame) logIn(name string, at Tile) rangerPlayer {
	p := rangerPlayer{client: g.Client(name, g.LetIn)}
	g.Do(g.repo, func(context.Context) (err error) {
		p.id, err = ai.Insert(g.repo, &Ranger{Pos: at})
		return err
	})
	g.Do(g.repo, func(ctx context.Context) error {
		place := ai.Place{At: onMoor(1, at), Owner: p.client.Session().Channel()}
		_, err := ai.Activate[Ranger](ctx, g.repo, p.id, place)
		return err
	})

	_, err := p.client.Follow(&client.Find[Ranger](p.client, p.id).Object, 1)
	require.NoError(g.t, err)
	g.Advance(time.Second)
	return p
}

func TestFogHidesAStoredAvatarAtLogin(t *testing.T) {
	g := newFoggyMoor(t)
	g.logIn("ann", Tile{1, 1})
	g.logIn("bob", Tile{3.75, 1})
	g.logIn("cem", Tile{-7.25, 1}) // behind the wall

	saw := g.Saw("ann")
	require.Contains(t, saw, "3.75")
	require.NotContains(t, saw, "7.25")
}

func TestFogKeepsPlayersOnACart(t *testing.T) {
	g := newFoggyMoor(t)
	walker, behindWall := g.logIn("ann", Tile{1, 1}), g.logIn("bob", Tile{-1, 1})
	driver, passenger := g.logIn("cem", Tile{4, 1}), g.logIn("dan", Tile{6, 1})

	cart := &Cart{Pos: Tile{5, 1}}
	g.Do(g.repo, func(context.Context) error { return g.repo.Create(cart, onMoor(1, cart.Pos)) })
	for _, p := range []rangerPlayer{driver, passenger} {
		g.Do(g.repo, func(context.Context) error {
			return ai.Find[Ranger](g.repo, p.id).Move(do.Location{Parent: cart.ID(), Zone: 1})
		})
	}
	g.Advance(time.Second)

	require.True(t, walker.sees(driver))
	require.True(t, driver.sees(walker))
	require.True(t, driver.sees(passenger))
	require.False(t, driver.sees(behindWall))
	require.False(t, behindWall.sees(driver))
}
