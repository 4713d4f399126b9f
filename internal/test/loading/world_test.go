package loading

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/otpdtest"
)

type Clan struct {
	do.Object `do:"persistent"`
	Gold      int32 `do:"required,db,broadcast"`
	Pay       do.Message[struct{}]
	Disband   do.Message[struct{}]
}

type Hall struct {
	do.Object `do:"persistent,autodelete=1s"`
	Gold      int32 `do:"required,db,broadcast"`
}

// Ledger has a row, but is not persistent.
type Ledger struct {
	do.Object
	Gold int32 `do:"required,db,broadcast"`
}

type Banner struct {
	do.Object `do:"persistent"`
	Color     int32 `do:"required,db,broadcast"`
}

type Street struct {
	do.Object
	Capacity map[string]uint32 `do:"required,limit"`
}

type Forest struct {
	do.Object `do:"paged=2s"`
}

type Pet struct {
	do.Object
	Name string `do:"required,broadcast"`
}

type Member struct {
	do.Object
	Account do.ID   `do:"required,db,index"`
	Gold    int32   `do:"required,db,ownrecv"`
	Clan    do.ID   `do:"required,db,ownrecv,watch,load"`
	Allies  []do.ID `do:"required,db,ownrecv,watch,load"`
	Friends []do.ID `do:"required,db,ownrecv,watch"`
}

// Mount belongs to no account.
type Mount struct {
	do.Object `do:"persistent"`
	Stable    do.ID `do:"required,db,ownrecv,watch,load"`
}

type ClanAI struct{ Clan }

func (c *ClanAI) OnPay(struct{}) { c.Gold++ }

func (c *ClanAI) OnDisband(struct{}) error { return c.Delete() }

func classes(r *do.Registry) error {
	return errors.Join(
		r.Class(Hall{}), r.Class(Ledger{}), r.Class(Banner{}), r.Class(Street{}), r.Class(Forest{}), r.Class(Pet{}),
		r.Class(Member{}), r.Class(Mount{}), r.Behave(func() *ClanAI { return &ClanAI{} }),
	)
}

// unused is long enough for an object to be unloaded that nobody needs.
const unused = 30 * time.Second

type world struct {
	*otpdtest.World
	t    testing.TB
	game *ai.Repository
}

// play runs a test in a world of one shard, and in one of three where messages overtake each other.
func play(t *testing.T, test func(t *testing.T, w *world)) {
	t.Helper()
	for name, options := range map[string][]otpdtest.Option{
		"one shard":    nil,
		"three shards": {otpdtest.Shards(3), otpdtest.Seed(1)},
	} {
		t.Run(name, func(t *testing.T) { test(t, newWorld(t, options...)) })
	}
}

func newWorld(t testing.TB, options ...otpdtest.Option) *world {
	t.Helper()
	registry := do.NewRegistry()
	require.NoError(t, classes(registry))

	w := &world{World: otpdtest.New(t, registry, options...), t: t}
	w.game = w.AI("game")
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})
	return w
}

func (w *world) try(r *ai.Repository, f func(ctx context.Context) error) error {
	defer w.Settle()
	return r.DoWait(context.Background(), f)
}

// insert makes a row.
func (w *world) insert(row any) (id do.ID) {
	w.Do(w.game, func(context.Context) (err error) {
		id, err = ai.Insert(w.game, row)
		return err
	})
	return id
}

// storedClan returns a clan with three banners, none of which is in memory.
func (w *world) storedClan() do.ID {
	clan := &ClanAI{}
	w.Do(w.game, func(context.Context) error {
		err := w.game.Create(clan, do.Location{})
		for range 3 {
			err = errors.Join(err, w.game.Create(&Banner{}, do.Location{Parent: clan.ID(), Zone: 1}))
		}
		return err
	})

	id := clan.ID()
	w.Do(w.game, func(ctx context.Context) error { return w.game.Unload(ctx, id) })
	w.Advance(time.Second)
	return id
}

func (w *world) isActive(id do.ID) (active bool) {
	w.Do(w.game, func(ctx context.Context) (err error) {
		active, err = w.game.IsActive(ctx, id)
		return err
	})
	return active
}

// staysLoaded requires that an object has one life for some minutes.
func (w *world) staysLoaded(r *ai.Repository, id do.ID) {
	w.t.Helper()
	life := func() do.Version {
		view, _ := aicore.Of(r).ViewOf(id)
		return view.Version
	}

	before := life()
	require.NotZero(w.t, before.Inc, "it is not loaded")
	w.Advance(3 * time.Minute)
	require.Equal(w.t, before.Inc, life().Inc, "it was unloaded")
}

// login connects a client, and has a process load a member for it. The member is unloaded by logout.
func (w *world) login(name string, r *ai.Repository, member do.ID) *client.Repository {
	c := w.Client(name, w.LetIn)
	w.Do(r, func(ctx context.Context) error {
		_, err := r.Activate(ctx, member, ai.Place{Owner: c.Session().Channel()})
		return err
	})
	w.Advance(time.Second)
	return c
}

func (w *world) logout(name string, member do.ID) {
	w.Kill(name)
	w.Do(w.game, func(ctx context.Context) error { return w.game.Unload(ctx, member) })
}

func open[T any](w *world, r *ai.Repository, id do.ID) (obj *T, err error) {
	err = w.try(r, func(ctx context.Context) (err error) {
		obj, err = ai.Open[T](ctx, r, id)
		return err
	})
	return obj, err
}
