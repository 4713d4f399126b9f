package player

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox/mailboxtest"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/wire"
)

// The conformance suite plays this package through the Python client. The tests here are about what it leaves out.

type Land struct{ do.Object }

type Spot struct {
	X, Y      float64
	Heading   float64 `do:"as=uint16,scale=100,mod=360"`
	At        time.Time
	Teleports uint8
}

type Look struct {
	Hat  string
	Size struct{ Width, Height int32 }
}

type Hero struct {
	do.Object
	Gold  int64                  `do:"required,ownrecv"`
	Level int32                  `do:"ram,broadcast,ownsend,max=99"`
	Look  Look                   `do:"ram,broadcast,ownsend"`
	Dress do.Molecular           `do:"of=Level|Look"`
	Spot  Spot                   `do:"ram,broadcast,ownsend,latest,position"`
	Say   do.Event[string]       `do:"broadcast,clsend"`
	Ask   do.Call[string, int32] `do:"ownrecv"`
}

type Pedal struct {
	X    int8
	Seen time.Time
}

type Ride struct {
	X, Y      float64
	Input     uint32
	Teleports uint8
}

type Kart struct {
	do.Object
	Pedal do.Input[Pedal] `do:"rate=30"`
	Ride  Ride            `do:"required,broadcast,position,predicted"`
}

type KartAI struct{ Kart }

func (k *KartAI) OnPedal(p Pedal) { k.Ride.X += float64(p.X) }

type Door struct {
	do.Object
	Enter do.Call[bool, bool] `do:"clsend"`
}

type DoorUD struct {
	Door
	w *world
}

func (d *DoorUD) OnEnter(ctx context.Context, _ bool) (bool, error) {
	d.w.session = ai.CallerOf(ctx).Channel
	return true, d.w.ai.Session(d.w.session).Establish(ctx)
}

var (
	doorID = do.WellKnown(1)
	landID = do.WellKnown(2)
	heroID = do.WellKnown(3)
	kartID = do.WellKnown(4)
	square = do.Location{Parent: landID, Zone: 1}
)

// world is a daemon with a game.
type world struct {
	t       testing.TB
	address string
	schema  string
	daemon  *daemon.Daemon
	ai      *ai.Repository

	// Owned by the AI's loop.
	session do.Channel // that has logged in last
	hero    Hero
	kart    KartAI
}

func newWorld(t testing.TB) *world {
	log := slog.New(slog.DiscardHandler)
	d, err := daemon.StartWith(t.Context(), daemon.Config{
		Listen: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Migrate: "auto", World: "never",
		Partitions: 2, Shards: 1, Agents: 1, Linger: time.Hour, Interests: "any",
	}, log, daemon.Hosted{})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, d.Stop()) })

	registry := do.NewRegistry()
	require.NoError(t, errors.Join(
		registry.Class(Land{}), registry.Class(Hero{}), registry.UberDOG(doorID, Door{}, true),
		registry.Behave(func() *KartAI { return &KartAI{} }), registry.Behave(func() *DoorUD { return &DoorUD{} }),
	))
	w := &world{t: t, daemon: d, address: d.Addrs()[0].String(), schema: string(registry.Schema().Text())}
	w.ai, err = ai.Connect(t.Context(), ai.Config{Director: d.Director(), Registry: registry, Name: "game", Log: log})
	require.NoError(t, err)
	require.NoError(t, uberdog.Serve(w.ai, doorID, &DoorUD{w: w}))

	ended := make(chan error)
	go func() { ended <- w.ai.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })

	w.do(func(ctx context.Context) error { return w.ai.CreateWait(ctx, &Land{}, ai.Place{ID: landID}) })
	w.do(func(ctx context.Context) error {
		return w.ai.CreateWait(ctx, &w.hero, ai.Place{ID: heroID, At: square})
	})
	w.do(func(ctx context.Context) error {
		return w.ai.CreateWait(ctx, &w.kart, ai.Place{ID: kartID, At: square})
	})
	return w
}

func (w *world) do(handler func(ctx context.Context) error) {
	w.t.Helper()
	require.NoError(w.t, w.ai.DoWait(w.t.Context(), handler))
}

// game is the other side of a handle.
type game struct {
	*mailboxtest.Handle
	t      testing.TB
	unread []string
}

func (w *world) open(options mailbox.Options) *game {
	options.Address = w.address
	return &game{Handle: mailboxtest.Open(w.t, Run, options), t: w.t}
}

// enter returns a game that has logged in, and owns these objects.
func (w *world) enter(owned ...*do.Object) *game {
	g := w.open(mailbox.Options{})
	g.ok(`"do":"call","id":"Door","field":"Enter"`)
	for _, o := range owned {
		w.do(func(ctx context.Context) error { return w.ai.SetOwner(ctx, o.ID(), w.session) })
		g.next(`"saw":"enter"`)
	}
	return g
}

// next takes the first message that contains a text.
func (g *game) next(part string) string {
	g.t.Helper()
	for i := 0; ; i++ {
		if i == len(g.unread) {
			message := g.Receive()
			require.NotNil(g.t, message, "no %s in %v", part, g.unread)
			g.unread = append(g.unread, string(message))
		}
		if message := g.unread[i]; strings.Contains(message, part) {
			g.unread = slices.Delete(g.unread, i, i+1)
			return message
		}
	}
}

type reply struct {
	OK    json.RawMessage
	Error failure
}

func parse[T any](t testing.TB, text string) (v T) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &v))
	return v
}

func (g *game) ask(members string) reply {
	g.t.Helper()
	g.Send(fmt.Appendf(nil, `{"n":-1,%s}`, members))
	return parse[reply](g.t, g.next(`"n":-1`))
}

func (g *game) ok(members string) string {
	g.t.Helper()
	r := g.ask(members)
	require.Zero(g.t, r.Error, members)
	return string(r.OK)
}

func (g *game) fails(members string, code wire.Code, text string) {
	g.t.Helper()
	r := g.ask(members)
	assert.Equal(g.t, code, wire.Code(r.Error.Code), "%.80s", members)
	assert.Contains(g.t, r.Error.Text, text)
}
