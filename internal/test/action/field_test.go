package action

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

const (
	ms        = time.Millisecond
	frame     = time.Second / 60
	inputRate = 30
	walkSpeed = 5
	hitRadius = 0.3
)

var (
	fieldID = do.WellKnown(7)
	ground  = do.Grid{Start: 1, Cols: 40, Rows: 40, Cell: 10, Radius: 3, Hysteresis: 1}
)

type Field struct {
	do.Object
	Ground do.Grid   `do:"required,broadcast,grid"`
	Detail do.Detail `do:"required,broadcast,detail"`
}

type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
	Seen time.Time
	At   Spot  // where the player has drawn
	Aim  do.ID // this object, if the input is a shot
	Bow  uint8 // how many arrows leave
}

type Spot struct{ X, Y float64 }

func (s Spot) to(o Spot) float64 { return math.Hypot(s.X-o.X, s.Y-o.Y) }

type Body struct {
	X, Y      float64 `do:"as=int32,scale=1000"`
	Glow      uint8
	Input     uint32
	At        time.Time
	Teleports uint8
}

type Hero struct {
	do.Object
	Stick  do.Input[Stick] `do:"rate=30"`
	Body   Body            `do:"required,broadcast,position,predicted,timed"`
	Target []do.ID         `do:"required,ownrecv,watch"`
}

type Pos struct {
	X, Y      float64 `do:"as=int32,scale=1000"`
	Glow      uint8
	At        time.Time
	Teleports uint8
}

type Monster struct {
	do.Object
	Pos Pos `do:"required,broadcast,latest,position,timed"`
}

// Sheep has a position that is neither timed nor latest.
type Sheep struct {
	do.Object
	Pos Spot `do:"required,broadcast,position"`
}

func step(b Body, in Stick) Body {
	b.X += float64(in.X) * walkSpeed / inputRate
	b.Y += float64(in.Y) * walkSpeed / inputRate
	return b
}

type HeroAI struct {
	Hero
	f *field
}

func (h *HeroAI) OnStick(in Stick) error {
	h.Body = step(h.Body, in)
	if in.Bow > 0 {
		return h.loose(in)
	}
	if in.Aim.IsZero() {
		return nil
	}

	h.f.shots++
	if !isAt[Monster](h, in) && !isAt[Hero](h, in) {
		h.f.missed++
	}
	return nil
}

// isAt reports whether the target of a shot was where the player has drawn it.
func isAt[T any](h *HeroAI, in Stick) bool {
	for _, then := range ai.NearAt[T](h.f.game, h.Location(), in.At.X, in.At.Y, hitRadius, in.Seen) {
		if then.Object == ai.Find[T](h.f.game, in.Aim) {
			return true
		}
	}
	return false
}

type score struct{ shots, missed int }

// field is the game in a test world.
type field struct {
	*otpdtest.World
	score
	t       *testing.T
	classes *do.Registry
	game    *ai.Repository
	players []*player
	struck  int // by arrows
}

func newField(t *testing.T, options ...otpdtest.Option) *field {
	f := &field{t: t, classes: do.NewRegistry()}
	for _, class := range []any{Field{}, Monster{}, Sheep{}, Arrow{}} {
		require.NoError(t, f.classes.Class(class))
	}
	require.NoError(t, f.classes.Behave(func() *HeroAI { return &HeroAI{f: f} }))

	f.World = otpdtest.New(t, f.classes, options...)
	f.startGame("game")
	f.Do(f.game, func(ctx context.Context) error {
		return f.game.CreateWait(ctx, &Field{Ground: ground}, ai.Place{ID: fieldID})
	})
	return f
}

func (f *field) startGame(name string) {
	var err error
	f.game, err = ai.Connect(f.Context(name), ai.Config{Registry: f.classes, Role: "game"})
	require.NoError(f.t, err)
}

// change runs a handler in the game.
func (f *field) change(fn func()) {
	f.Do(f.game, func(context.Context) error {
		fn()
		return nil
	})
}

func cellAt(x, y float64) do.Location {
	zone, _ := ground.ZoneAt(x, y)
	return do.Location{Parent: fieldID, Zone: zone}
}

func (f *field) monster(x, y float64) *Monster {
	m := &Monster{Pos: Pos{X: x, Y: y}}
	f.Do(f.game, func(context.Context) error { return f.game.Create(m, cellAt(x, y)) })
	return m
}

// circle has a tick walk all monsters at 4 m/s, each on a circle around the middle of its cell.
func (f *field) circle(period time.Duration) *ai.Timer {
	return ai.TickEach(f.game, period, func(_ context.Context, m *Monster, dt time.Duration) error {
		x, y := ground.Centre(m.Location().Zone)
		sin, cos := math.Sincos(math.Atan2(m.Pos.Y-y, m.Pos.X-x) + dt.Seconds())
		m.Pos.X = x + 4*cos
		m.Pos.Y = y + 4*sin
		return nil
	})
}

type player struct {
	*client.Predictor[Body, Stick]
	c      *client.Repository
	me     *Hero
	keys   Stick
	target do.ID // it shoots at this with each input
	inputs int
}

func (f *field) join(name string, link otpdtest.Link) *player {
	f.SetLink(name, link)
	p := &player{c: f.Client(name, f.LetIn)}
	p.c.Timeline()
	f.Do(f.game, func(ctx context.Context) error {
		return f.game.CreateWait(ctx, &HeroAI{f: f}, ai.Place{At: cellAt(0, 0), Owner: p.c.Session().Channel()})
	})

	f.Do(p.c, func(ctx context.Context) (err error) {
		p.me, err = client.AwaitOwn[Hero](ctx, p.c)
		require.NoError(f.t, err)
		p.Predictor, err = client.Predict(p.c, &p.me.Stick, step)
		require.NoError(f.t, err)
		view, err := p.c.Follow(&p.me.Object, 0)
		require.NoError(f.t, err)
		return view.Wait(ctx)
	})

	f.players = append(f.players, p)
	f.play(2 * time.Second)
	return p
}

func (p *player) drawn(id do.ID) (Spot, bool) {
	timeline := p.c.Timeline()
	for _, d := range client.Draw[Monster, Pos](timeline) {
		if d.Object.ID() == id {
			return Spot{d.Position.X, d.Position.Y}, true
		}
	}
	for _, d := range client.Draw[Hero, Body](timeline) {
		if d.Object.ID() == id {
			return Spot{d.Position.X, d.Position.Y}, true
		}
	}
	for _, d := range client.Draw[Sheep, Spot](timeline) {
		if d.Object.ID() == id {
			return d.Position, true
		}
	}
	return Spot{}, false
}

// play draws frames, and returns the score of that time. Players send no input while they press nothing.
func (f *field) play(d time.Duration) score {
	f.score = score{}
	for range d / frame {
		f.Advance(frame)
		for _, p := range f.players {
			p.c.Timeline().Advance()
			in := p.keys
			if at, ok := p.drawn(p.target); ok {
				in.At, in.Aim = at, p.target
			}

			for n := p.Due(); n > 0 && in != (Stick{}); n-- {
				require.NoError(f.t, p.Input(in))
				p.inputs++
			}
		}
	}
	return f.score
}

// allHit plays for a while, in which no shot may miss.
func (f *field) allHit(d time.Duration) {
	f.t.Helper()
	s := f.play(d)
	require.Greater(f.t, float64(s.shots), d.Seconds()*inputRate*0.9)
	require.Zero(f.t, s.missed, "of %d shots", s.shots)
}

// unevenShare plays for four seconds. It returns in what share of the frames a player has drawn an object at less
// than half its speed, or more than one and a half times it.
func (f *field) unevenShare(p *player, id do.ID, speed float64) float64 {
	const frames = 240
	uneven := 0
	for range frames {
		from, _ := p.drawn(id)
		f.play(frame)
		to, ok := p.drawn(id)
		require.True(f.t, ok)

		if math.Abs(from.to(to)/frame.Seconds()/speed-1) > 0.5 {
			uneven++
		}
	}
	return float64(uneven) / frames
}

func clean(roundTrip time.Duration) otpdtest.Link { return otpdtest.Link{RoundTrip: roundTrip} }
