package client_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/uberdog"
)

var (
	networksFor  = flag.Duration("networks.for", 0, "how long the networks of TestBadNetworks change; 0: each once")
	networksSeed = flag.Uint64("networks.seed", 1, "what happens when, and which packets are lost")
)

// Bell is rung by its players. It has the number of the last pull, and tells everybody of each.
type Bell struct {
	do.Object
	Last int64           `do:"required,broadcast"`
	Pull do.Event[int64] `do:"clsend,airecv"`
	Ring do.Event[int64] `do:"broadcast"`
}

type Tower struct {
	do.Object
	Climb do.Call[string, int16] `do:"clsend,max=16"`
}

var (
	towerID = do.WellKnown(11)
	belfry  = do.Location{Parent: do.WellKnown(12), Zone: 1}
)

func bellID(i int) do.ID { return do.WellKnown(uint64(100 + i)) }

type TowerUD struct {
	Tower
	repo *ai.Repository
}

func (t *TowerUD) OnClimb(ctx context.Context, _ string) (int16, error) {
	return 0, t.repo.Session(ai.CallerOf(ctx).Channel).Establish(ctx)
}

// BellAI checks that each pull comes once, in order.
type BellAI struct {
	Bell
	wrong func(string)
}

func (b *BellAI) OnPull(_ context.Context, n int64) error {
	if n != b.Last+1 {
		b.wrong(fmt.Sprintf("pull %d after %d", n, b.Last))
	}
	b.Last = n
	return b.Ring.Send(n)
}

// BellCL checks that each ring comes once, in order.
type BellCL struct {
	Bell
	rung  int64
	wrong func(string)
	heard func()
}

func (b *BellCL) OnRing(_ context.Context, n int64) {
	if b.rung != 0 && n != b.rung+1 {
		b.wrong(fmt.Sprintf("ring %d after %d", n, b.rung))
	}
	b.rung = n
	b.heard()
}

func bells(t *testing.T) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Arena{}), r.Class(Bell{}), r.UberDOG(towerID, Tower{}, true)))
	return r
}

// ringer is a player behind a bad network.
type ringer struct {
	t         *testing.T
	path      *linktest.Relay
	repo      *client.Repository
	connected chan bool
	heard     chan time.Time // the first ring since it was last asked for
	pulls     int64
}

// newRinger lets a player pull the i-th bell twenty times a second, over a path with that delay each way.
func newRinger(t *testing.T, c *testcluster.Cluster, i int, delay time.Duration, wrong func(string)) *ringer {
	addr, err := net.ResolveUDPAddr("udp", c.Addr)
	require.NoError(t, err)
	p := &ringer{t: t, path: linktest.NewRelay(t, addr, 0), connected: make(chan bool, 1000), heard: make(chan time.Time, 1)}
	p.path.Worsen(delay, 0.02, *networksSeed+uint64(i))
	r := bells(t)
	require.NoError(t, r.Behave(func() *BellCL {
		return &BellCL{wrong: wrong, heard: func() {
			select {
			case p.heard <- time.Now():
			default:
			}
		}}
	}))
	p.repo, err = client.Dial(t.Context(), p.path.Addr(), client.Config{
		Registry: r, TLS: client.Pinned(c.Pin), Log: c.Log,
		Connected: func(_ context.Context, is bool) error { p.connected <- is; return nil },
		CaughtUp:  func(_ context.Context, missed uint64) error { wrong(fmt.Sprint("missed ", missed)); return nil },
	})
	require.NoError(t, err)
	c.Run(p.repo.Run)
	require.NoError(t, p.repo.DoWait(t.Context(), func(ctx context.Context) error {
		tower, err := client.UberDOG[Tower](p.repo, towerID)
		if err != nil {
			return err
		}
		if _, err := tower.Climb.Call(ctx, ""); err != nil {
			return err
		}
		view, err := p.repo.AddInterest(belfry.Parent, belfry.Zone)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	}))
	return p
}

// pull pulls the i-th bell.
func (p *ringer) pull(i int) error {
	return p.repo.Do(func(context.Context) error {
		p.pulls++
		return client.Find[BellCL](p.repo, bellID(i)).Pull.Send(p.pulls)
	})
}

// outage cuts the network off until the player notices, and for a while more. It returns how long the first ring takes to come after that.
func (p *ringer) outage(more time.Duration) time.Duration {
	p.path.Cut(true)
	for <-p.connected {
	}
	time.Sleep(more) // the length of the outage is what is tested
	select {
	case <-p.heard:
	default:
	}
	back := time.Now()
	p.path.Cut(false)
	return (<-p.heard).Sub(back)
}

// Networks change, forget their clients (NAT), are gone for seconds, and lose 2 % of all packets. At the end all see the same, and each event
// came once, in order. The log has how long players waited for news after an outage.
func TestBadNetworks(t *testing.T) {
	tier.Integration(t)
	c := testcluster.New(t)
	var wrongs atomic.Int32
	wrong := func(what string) {
		if wrongs.Add(1) < 20 {
			t.Error(what)
		}
	}
	const players = 4
	r := bells(t)
	require.NoError(t, errors.Join(r.Behave(func() *BellAI { return &BellAI{wrong: wrong} }), r.Behave(func() *TowerUD { return &TowerUD{} })))
	game, err := ai.Connect(t.Context(), ai.Config{Director: c.Director, Registry: r, Name: "belfry", Log: c.Log})
	require.NoError(t, err)
	require.NoError(t, errors.Join(game.CreateAs(do.New[Arena](), ai.Place{ID: belfry.Parent}), uberdog.Serve(game, towerID, &TowerUD{repo: game})))
	for i := range players {
		b := do.New[BellAI]()
		b.wrong = wrong
		require.NoError(t, game.CreateAs(b, ai.Place{ID: bellID(i), At: belfry}))
	}
	c.RunAI(game)

	ringers := make([]*ringer, players)
	for i := range ringers {
		ringers[i] = newRinger(t, c, i, 50*time.Millisecond*time.Duration(i%2), wrong)
	}
	// The last one has no outages: its bell tells the others that their network is back.
	stop, pulling := make(chan struct{}), make(chan error, players)
	for i, p := range ringers {
		go func() {
			tick := time.NewTicker(50 * time.Millisecond)
			defer tick.Stop()
			for {
				select {
				case <-stop:
					pulling <- nil
					return
				case <-tick.C:
					if err := p.pull(i); err != nil {
						pulling <- err
						return
					}
				}
			}
		}()
	}
	waits := make([][]time.Duration, players)
	done := make(chan struct{})
	begin := time.Now()
	for i, p := range ringers[:players-1] {
		go func() {
			defer func() { done <- struct{}{} }()
			random := rand.New(rand.NewPCG(*networksSeed, uint64(i)))
			for ok := true; ok; ok = time.Since(begin) < *networksFor {
				p.path.Move()
				more := time.Duration(0)
				if *networksFor > 0 {
					more = time.Duration(random.Int64N(int64(4 * time.Second)))
					time.Sleep(time.Duration(random.Int64N(int64(10 * time.Second)))) // outages come at any time
				}
				waits[i] = append(waits[i], p.outage(more))
				for !<-p.connected {
				}
			}
		}()
	}
	for range ringers[:players-1] {
		<-done
	}
	close(stop)
	for range ringers {
		require.NoError(t, <-pulling)
	}
	for i, p := range ringers {
		var pulls int64
		require.NoError(t, p.repo.DoWait(t.Context(), func(context.Context) error { pulls = p.pulls; return nil }))
		for _, other := range ringers {
			require.Eventually(t, func() bool {
				var b BellCL
				err := other.repo.DoWait(t.Context(), func(context.Context) error { b = *client.Find[BellCL](other.repo, bellID(i)); return nil })
				return err == nil && b.rung == pulls && b.Last == pulls
			}, time.Minute, 10*time.Millisecond)
		}
		if w := waits[i]; len(w) > 0 {
			slices.Sort(w)
			t.Logf("delay %v each way, %d outages, %d pulls: first news after median %v, p99 %v, most %v",
				50*time.Millisecond*time.Duration(i%2), len(w), pulls, w[len(w)/2], w[len(w)*99/100], w[len(w)-1])
		}
	}
}
