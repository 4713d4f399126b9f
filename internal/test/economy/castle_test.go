package economy

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/otpdtest"
)

// Castle is a target whose methods are the functions of a test.
type Castle struct {
	do.Object `do:"manualrow"`
	Log       []string    `do:"required,db"`
	Work      do.ID       `do:"required,db"`
	Stones    int32       `do:"required,db,max=100"`
	Horns     []time.Time `do:"required,db"` // for which Horn was due

	Order do.Message[string]
	Bell  do.Alarm `do:"was=Gong"`
	Horn  do.Alarm // unlike a renamed one, it shares the transaction of earlier messages
}

type CastleAI struct {
	Castle
	*Game
	orders orders
}

// orders says what the messages do besides being logged. An alarm goes by its name, a missing target by "gone".
type orders map[string]func(c *CastleAI) error

func (o orders) register(g *Game, r *do.Registry) error {
	return r.Behave(func() *CastleAI { return &CastleAI{Game: g, orders: o} })
}

func (c *CastleAI) obey(order string) error {
	if f := c.orders[order]; f != nil {
		return f(c)
	}
	return nil
}

func (c *CastleAI) OnOrder(order string) error {
	c.Log = append(c.Log, order)
	return c.obey(order)
}

func (c *CastleAI) OnHorn(due time.Time) error {
	c.Horns = append(c.Horns, due)
	return c.OnOrder("horn")
}

func (c *CastleAI) OnBell() error                   { return c.OnOrder("bell") }
func (c *CastleAI) OnHornGone(do.ID)                {}
func (c *CastleAI) OnOrderGone(string, do.ID) error { return c.obey("gone") }

func (c *Castle) orderAt(at time.Time, order string) error {
	_, err := c.Order.SendAt(at, order)
	return err
}

// castleWorld is a world with one castle.
type castleWorld struct {
	*world
	castle do.ID
	orders orders
}

func newCastleWorld(t *testing.T, active bool, options ...otpdtest.Option) *castleWorld {
	t.Helper()
	w := &castleWorld{orders: orders{}}
	w.world = newWorld(t, w.orders.register, append(options, otpdtest.DeliverInMemory())...)
	w.Do(w.east, func(ctx context.Context) (err error) {
		w.castle, err = w.east.CreateStored(ctx, &CastleAI{}, ai.Place{})
		if err == nil && active {
			_, err = w.east.Activate(ctx, w.castle, ai.Place{At: do.Location{Parent: TownID}})
		}
		return err
	})
	return w
}

// everyCastle runs a test with a castle that is only a row, and with one in the memory of another process.
func everyCastle(t *testing.T, test func(t *testing.T, w *castleWorld)) {
	t.Helper()
	t.Run("row", func(t *testing.T) { test(t, newCastleWorld(t, false, otpdtest.Shards(2))) })
	t.Run("active", func(t *testing.T) { test(t, newCastleWorld(t, true, otpdtest.Shards(2))) })
}

// tell runs a handler of the west that writes to the castle.
func (w *castleWorld) tell(fn func(ctx context.Context, c *Castle) error) {
	w.t.Helper()
	w.Do(w.west, func(ctx context.Context) error { return fn(ctx, ai.To[Castle](w.west, w.castle)) })
}

// order sends some orders in one transaction, and lets them arrive.
func (w *castleWorld) order(all ...string) {
	w.t.Helper()
	w.tell(func(_ context.Context, c *Castle) (err error) {
		for _, order := range all {
			err = errors.Join(err, c.Order.Send(order))
		}
		return err
	})
	w.Advance(soon)
}

func (w *castleWorld) row() *Castle    { return stored[Castle](w.world, w.west, w.castle) }
func (w *castleWorld) history() string { return strings.Join(w.row().Log, " ") }

func (w *world) in(d time.Duration) time.Time { return w.Now().Add(d) }

// dueTimes returns the times of all stored messages, counted from some moment.
func (w *world) dueTimes(from time.Time) (times []time.Duration) {
	for _, m := range w.messages() {
		times = append(times, m.Due.Sub(from))
	}
	return times
}

// everyDatabase runs a test with each backend.
func everyDatabase(t *testing.T, test func(t *testing.T, db otpdtest.Option)) {
	t.Helper()
	open := func(t *testing.T, address string) otpdtest.Option {
		backend, err := sqldb.Open(t.Context(), address)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, backend.Close()) })
		return otpdtest.Database(backend)
	}

	t.Run("memory", func(t *testing.T) { test(t, otpdtest.Database(database.NewMemory())) })
	t.Run("sqlite", func(t *testing.T) { test(t, open(t, "sqlite:"+filepath.Join(t.TempDir(), "world.db"))) })
	t.Run("postgres", func(t *testing.T) { test(t, open(t, testpg.URL(t))) })
}

func TestMain(m *testing.M) { os.Exit(testpg.Main(m)) }
