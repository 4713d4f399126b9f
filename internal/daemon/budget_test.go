package daemon

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/rig/tier"
)

func TestTheSettingBudget(t *testing.T) {
	for text, want := range map[string]int{"auto": 0, "off": 0, "1000": 1000, "32kB": 32_000, "32 KB": 32_000} {
		bytes, find, err := parseBudget(text)
		require.NoError(t, err)
		require.Equal(t, want, bytes)
		require.Equal(t, text != "off", find)
	}
	for _, text := range []string{"32", "-1", "fast", "kB", "99999999999"} {
		_, _, err := parseBudget(text)
		require.ErrorContains(t, err, "as in 32000 or 32kB")
	}
}

// Lawn is where a wedding takes place.
type Lawn struct {
	do.Object
	Ground do.Grid   `do:"required,broadcast,grid"`
	Detail do.Detail `do:"required,broadcast,detail"`
}

// Dancer changes in each tick, by about 30 bytes.
type Dancer struct {
	do.Object
	Pose  [5]int64            `do:"required,broadcast,latest"`
	Toast do.Call[bool, bool] `do:"ownsend"`
}

type dancerAI struct{ Dancer }

func (*dancerAI) OnToast(bool) (bool, error) { return true, nil }

// wedding has 200 dancers in 25 cells, and a client that owns and follows one in the middle.
type wedding struct {
	*peopled
	game    *ai.Repository
	client  *client.Repository
	session ai.Session
	lawn    *Lawn
	dancers []*dancerAI
	music   *ai.Timer
}

func startWedding(t *testing.T, carrier client.Carrier, path relay.Path) *wedding {
	w := &wedding{peopled: &peopled{watched: startWatched(t, 1, nil)}}
	d, quiet := w.daemons[0], slog.New(slog.DiscardHandler)
	games, clients := do.NewRegistry(), do.NewRegistry()
	require.NoError(t, errors.Join(
		games.Class(Lawn{}), games.Behave(func() *dancerAI { return &dancerAI{} }),
		clients.Class(Lawn{}), clients.Class(Dancer{})))

	var err error
	w.game, err = ai.Connect(t.Context(), ai.Config{
		URL: d.JoinURL(), Registry: games, Timeout: time.Minute, Log: quiet,
	})
	require.NoError(t, err)
	w.background(w.game.Run)
	w.until("the agent knows the game", func() bool {
		return d.agents[0].Ready() && d.agents[0].Schema().Class("Lawn") != nil
	})

	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	require.NoError(t, err)
	path.To, path.Window = d.Addrs()[0].String(), 16
	t.Cleanup(relay.New(port, path).Close)

	w.client, err = client.Dial(t.Context(), port.Addr(), client.Config{
		Registry: clients, TLS: client.Pinned(d.Pin()), Carrier: carrier, Timeout: time.Minute,
	})
	require.NoError(t, err)
	w.background(w.client.Run)

	w.asClient(func(context.Context) error {
		w.session = w.game.Session(do.Session(w.client.Session().ID))
		return nil
	})
	w.asGame(w.begin)
	return w
}

func (w *wedding) begin(ctx context.Context) error {
	w.lawn = &Lawn{Ground: do.Grid{Cols: 5, Rows: 5, Cell: 10, Radius: 2}}
	if err := w.game.CreateWait(ctx, w.lawn, ai.Place{ID: do.WellKnown(77)}); err != nil {
		return err
	}
	if err := w.session.Establish(ctx); err != nil {
		return err
	}

	for i := range 200 {
		place := ai.Place{At: do.Location{Parent: w.lawn.ID(), Zone: do.Zone((12 + i) % 25)}}
		if i == 0 {
			place.Owner = w.session.Channel()
		}
		w.dancers = append(w.dancers, &dancerAI{})
		if err := w.game.CreateWait(ctx, w.dancers[i], place); err != nil {
			return err
		}
	}

	steps := rand.New(rand.NewPCG(1, 1))
	w.music = w.game.Tick(50*time.Millisecond, func(context.Context, time.Duration) error {
		for _, d := range ai.FindAll[dancerAI](w.game) {
			for i := range d.Pose {
				d.Pose[i] = steps.Int64N(1 << 36)
			}
		}
		return nil
	})
	return w.session.Follow(ctx, 1, w.dancers[0].ID(), 0)
}

func (w *wedding) asGame(fn func(context.Context) error) {
	require.NoError(w.t, w.game.DoWait(w.t.Context(), fn))
}

func (w *wedding) asClient(fn func(context.Context) error) {
	require.NoError(w.t, w.client.DoWait(w.t.Context(), fn))
}

func (w *wedding) listed() api.Session {
	return watchedGet[api.SessionList](w.watched, "/sessions").Sessions[0]
}

// end stops the dancers, and waits until the client has their poses.
func (w *wedding) end() {
	poses := map[do.ID][5]int64{}
	w.asGame(func(context.Context) error {
		w.game.Stop(w.music)
		for _, d := range w.dancers {
			poses[d.ID()] = d.Pose
		}
		return nil
	})

	w.until("the view is exact", func() (exact bool) {
		w.asClient(func(context.Context) error {
			seen := client.FindAll[Dancer](w.client)
			wrong := slices.ContainsFunc(seen, func(d *Dancer) bool { return d.Pose != poses[d.ID()] })
			exact = len(seen) == len(poses) && !wrong
			return nil
		})
		return exact
	})
}

func TestAGameChangesDetailAndBudget(t *testing.T) {
	t.Parallel()
	w := startWedding(t, client.QUIC, relay.Path{})

	w.asGame(func(context.Context) error {
		w.lawn.Detail = do.Detail{Rate: 20, Quarter: 2}
		return w.lawn.Save()
	})
	w.until("the outer cells have less detail", func() bool { return w.listed().ReducedZones == 16 })

	setBudget := func(bytes int) error {
		return w.game.DoWait(t.Context(), func(ctx context.Context) error { return w.session.SetBudget(ctx, bytes) })
	}
	require.ErrorIs(t, setBudget(32), fields.ErrRange)
	require.NoError(t, setBudget(3000))
	w.until("near cells wait, too", func() bool { return w.listed().WaitingZones > 16 })
	require.Equal(t, 3000, w.listed().Budget)

	require.NoError(t, setBudget(0))
	w.end()
	w.until("small values are counted", func() bool { return w.daemons[0].agents[0].Stats().SmallValues > 0 })
}

// narrowPath carries 50 kB a second to one client. Its queue holds a second of UDP.
func narrowPath() relay.Path {
	var free time.Time
	occupy := func(bytes int) time.Duration {
		wait := max(0, time.Until(free)) + time.Duration(bytes)*time.Second/50_000
		free = time.Now().Add(wait)
		return wait
	}

	return relay.Path{
		Divert: func(_ relay.Fault, toServer bool, packet []byte, send func()) bool {
			if !toServer && time.Until(free) < time.Second {
				time.AfterFunc(occupy(len(packet)), send)
			}
			return !toServer
		},
		Write: func(to net.Conn, b []byte, toServer, _ bool) error {
			for packet := range slices.Chunk(b, 1400) {
				if !toServer {
					time.Sleep(time.Duration(len(packet)) * time.Second / 50_000)
				}
				if _, err := to.Write(packet); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// The times of calls are only logged. TestASlowLinkFindsItsBudget in clientagent limits delays, on a clock of its own.
func TestSlowLinksAreFoundOnBothCarriers(t *testing.T) {
	tier.Long(t)
	for _, carrier := range []client.Carrier{client.WebSocket, client.QUIC} {
		t.Run(string(carrier), func(t *testing.T) {
			t.Parallel()
			w := startWedding(t, carrier, narrowPath())
			began := time.Now()
			w.until("the link is found to be slow", func() bool { return w.listed().SlowLink })
			t.Logf("found after %v", time.Since(began))

			var took []time.Duration
			for range 150 {
				w.asClient(func(ctx context.Context) error {
					asked := time.Now()
					if _, err := client.Find[Dancer](w.client, w.dancers[0].ID()).Toast.Call(ctx, true); err != nil {
						return err
					}
					took = append(took, time.Since(asked).Round(time.Millisecond))
					return w.client.Sleep(ctx, 70*time.Millisecond)
				})
			}

			later := slices.Sorted(slices.Values(took[10:]))
			t.Logf("calls: first %v, then median %v, 95%% %v, worst %v; budget %d",
				took[:10], later[70], later[133], later[139], w.listed().Budget)
			w.end()
		})
	}
}
