package ai_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

// Till is in a shop. Its AI counts what was paid.
type Till struct {
	do.Object
	Paid int64                 `do:"required,broadcast"`
	Note string                `do:"ram"`
	Pay  do.Call[int64, int64] `do:"clsend"`
	Ring do.Event[string]      `do:"broadcast,clsend,airecv"`
	Rung int64                 `do:"ram,broadcast"`
}

type TillAI struct{ Till }

func (c *TillAI) OnPay(_ context.Context, n int64) (int64, error) {
	c.Paid += n
	return c.Paid, nil
}

func (c *TillAI) OnRing(string) { c.Rung++ }

// Door is an UberDOG: the shop's.
type Door struct {
	do.Object
	Knock do.Event[string]        `do:"clsend,airecv"`
	Open  do.Call[string, string] `do:"clsend"`
}

var doorID = do.WellKnown(4)

type DoorUD struct {
	Door
	heard *atomic.Int64
}

func (d *DoorUD) OnKnock(string) { d.heard.Add(1) }

func (d *DoorUD) OnOpen(string) (string, error) {
	d.heard.Add(1)
	return "welcome", nil
}

// shopkeeper is one process of the role "shop".
type shopkeeper struct {
	*ai.Repository
	leave func() error // in good order
}

func tills(t *testing.T) *do.Registry {
	t.Helper()
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(registry.Class(Till{}), registry.UberDOG(doorID, Door{}, false), registry.Behave(func() *DoorUD { return &DoorUD{} }), registry.Behave(func() *TillAI { return &TillAI{} })))
	return registry
}

// openShop joins, finds the till or else makes it, and reports how many it found.
func openShop(t *testing.T, c *testcluster.Cluster, grace time.Duration, knocks ...*atomic.Int64) (k shopkeeper, found int) {
	t.Helper()
	r, err := ai.Connect(t.Context(), ai.Config{Director: c.Director, Registry: tills(t), Role: "shop", Grace: grace, Log: c.Log, Timeout: time.Minute})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	k = shopkeeper{r, func() error {
		cancel()
		return <-ended
	}}
	require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
		for _, heard := range knocks {
			if err := r.Serve(doorID, &DoorUD{heard: heard}); err != nil {
				return err
			}
		}
		if found = len(ai.FindAll[TillAI](r)); found > 0 {
			return nil
		}
		if err := r.CreateWait(ctx, do.New[TillAI](), ai.Place{ID: do.WellKnown(3)}); err != nil {
			return err
		}
		for range 8 { // in all partitions
			till := do.New[TillAI]()
			till.Note = "under the counter"
			if err := r.CreateWait(ctx, till, ai.Place{At: do.Location{Parent: do.WellKnown(3), Zone: 1}}); err != nil {
				return err
			}
		}
		return nil
	}))
	return k, found
}

// The next process of a role has the objects of the one before, with their values, before its first handler runs. What players
// call and send meanwhile is done once.
func TestRoleGoesToTheNextProcess(t *testing.T) {
	c := testcluster.New(t)
	var heard atomic.Int64
	first, found := openShop(t, c, 0, &heard)
	require.Zero(t, found)
	player := runAI(t, c, "player", tills(t))
	require.NoError(t, player.DoWait(t.Context(), func(ctx context.Context) error {
		view, err := player.AddInterest(do.WellKnown(3), 1)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	}))
	var paid, rung atomic.Int64
	pay := func() {
		require.NoError(t, player.DoWait(t.Context(), func(ctx context.Context) error {
			till := ai.FindAll[TillAI](player)[0]
			if err := till.Ring.Send("ding"); err != nil {
				return err
			}
			rung.Add(1)
			if _, err := till.Pay.Call(ctx, 1); err != nil {
				return err
			}
			paid.Add(1)
			door, err := ai.UberDOG[Door](player, doorID)
			if err == nil {
				err = door.Knock.Send("knock")
			}
			if err == nil {
				_, err = door.Open.Call(ctx, "please")
			}
			return err
		}))
	}
	pay()
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			default:
				pay()
			}
		}
	}()
	for range 20 {
		require.NoError(t, first.leave())
		first, found = openShop(t, c, 0, &heard)
		require.Equal(t, 9, found)
	}
	close(stop)
	<-stopped
	require.NoError(t, first.DoWait(t.Context(), func(context.Context) error {
		sum, rings := int64(0), int64(0)
		for _, till := range ai.FindAll[TillAI](first.Repository) {
			sum, rings = sum+till.Paid, rings+till.Rung
			require.True(t, till.Location().IsZero() || till.Note == "under the counter")
		}
		require.Equal(t, paid.Load(), sum)
		require.Equal(t, rung.Load(), rings)
		require.Equal(t, 2*paid.Load(), heard.Load())
		return nil
	}))
	require.NoError(t, first.leave())
}

// A second process of a role waits. It takes over when the first one ends, even if that says nothing first.
func TestStandbyTakesOver(t *testing.T) {
	c := testcluster.New(t)
	first, _ := openShop(t, c, 0)
	opened := make(chan shopkeeper)
	go func() {
		second, found := openShop(t, c, 0)
		assert.Equal(t, 9, found)
		opened <- second
	}()
	require.NoError(t, first.DoWait(t.Context(), func(ctx context.Context) error {
		for _, till := range ai.FindAll[TillAI](first.Repository) {
			till.Paid = 5
		}
		return nil
	}))
	select {
	case <-opened:
		require.Fail(t, "two processes have one role")
	case <-time.After(1500 * time.Millisecond): // by then it has asked again
	}
	require.NoError(t, first.Do(func(context.Context) error {
		first.Close()
		return nil
	}))
	second := <-opened
	require.NoError(t, second.DoWait(t.Context(), func(context.Context) error {
		for _, till := range ai.FindAll[TillAI](second.Repository) {
			require.EqualValues(t, 5, till.Paid)
		}
		return nil
	}))
	require.NoError(t, second.leave())
	require.NoError(t, first.leave())
}

// If no other process comes in time, the objects of a role go as those of any process that ends.
func TestRoleThatNobodyTakes(t *testing.T) {
	c := testcluster.New(t)
	first, _ := openShop(t, c, time.Millisecond)
	require.NoError(t, first.leave())
	require.Eventually(t, func() bool { return len(c.Truth()) == 0 }, time.Minute, time.Millisecond)
	again, found := openShop(t, c, -1)
	require.Zero(t, found)
	require.NoError(t, again.leave())
	require.Len(t, c.Truth(), 9, "these stay for good")
}
