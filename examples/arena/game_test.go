package main

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
)

const frameTime = time.Second / 60

// duel runs the real program with two players on bad links. The shooter stands south of the target.
type duel struct {
	*otpdtest.World
	game
	t               *testing.T
	shooter, target *player
	link            otpdtest.Link

	builds  int // that were started
	running bool
	stop    context.CancelFunc
}

type player struct {
	me       *Fighter
	timeline *client.Timeline
	stick    *client.Predictor[Body, Stick]
}

func newDuel(t *testing.T, loss float64) *duel {
	d, classes := &duel{t: t}, do.NewRegistry()
	require.NoError(t, d.classes(classes))
	d.World = otpdtest.New(t, classes, otpdtest.FailOnAdviceOf("0.8.0"), otpdtest.DirectSteps())
	d.startGame()
	d.Advance(time.Second)

	d.link = otpdtest.Link{RoundTrip: 100 * time.Millisecond, Jitter: 30 * time.Millisecond, Loss: loss}
	d.shooter = d.join("shooter", d.link)
	d.target = d.join("target", d.link)
	d.push(d.shooter, Spot{Y: -10})
	d.wait(3 * time.Second)
	return d
}

func (d *duel) startGame() {
	d.builds++
	d.running = true
	d.Start(fmt.Sprint("game", d.builds), func(ctx context.Context) error {
		ctx, d.stop = context.WithCancel(ctx)
		return d.program().Run(ctx, ai.Config{})
	})
}

// stopGame ends the game's process in order, as an update does.
func (d *duel) stopGame() {
	d.running = false
	d.stop()
}

func (d *duel) join(name string, link otpdtest.Link) *player {
	d.SetLink(name, link)
	c := d.Client(name)
	door, err := client.UberDOG[auth.Auth](c, auth.ID())
	require.NoError(d.t, err)
	_, err = otpdtest.Call(c, &door.Guest, auth.Resumption{})
	require.NoError(d.t, err)
	d.Advance(time.Second)

	p := &player{me: client.FindAll[Fighter](c)[0], timeline: c.Timeline()}
	_, err = c.Follow(&p.me.Object, 1)
	require.NoError(d.t, err)
	p.stick, err = client.Predict(c, &p.me.Stick, step)
	require.NoError(d.t, err)
	return p
}

// change changes a fighter on the server.
func (d *duel) change(p *player, fn func(*FighterAI) error) {
	d.Do(d.repo, func(context.Context) error { return fn(ai.Find[FighterAI](d.repo, p.me.ID())) })
}

func (d *duel) push(p *player, by Spot) {
	d.change(p, func(f *FighterAI) error { f.Body = f.Body.moved(by); return nil })
}

func (d *duel) frame() {
	d.Advance(frameTime)
	d.shooter.timeline.Advance()
	d.target.timeline.Advance()
}

func (d *duel) wait(span time.Duration) {
	for range span / frameTime {
		d.frame()
	}
}

// press gives the inputs of one frame, and returns how many of them act.
func (d *duel) press(p *player, in Stick) (acts int) {
	for range p.stick.Due() {
		if in.Act != actNone && p.stick.Value().Reload == 0 {
			acts++
		}
		require.NoError(d.t, p.stick.Input(in))
	}
	return acts
}

// drawn returns where the shooter's screen has the target.
func (d *duel) drawn() Spot {
	for _, f := range client.Draw[Fighter, Body](d.shooter.timeline) {
		if f.Object.ID() != d.target.me.ID() {
			continue
		}

		var parent Pos
		if f.Parent == deck.Parent {
			parent = client.Draw[Ferry, Pos](d.shooter.timeline)[0].Position
		}
		return Spot{parent.X + f.Position.X, parent.Y + f.Position.Y}
	}

	d.t.Fatal("the target is not drawn")
	return Spot{}
}

func (d *duel) aimAt(s Spot) float64 {
	return math.Atan2(s.Y-d.shooter.me.Body.Y, s.X-d.shooter.me.Body.X)
}

// side is 1 or -1, and changes after every so many frames.
func side(frame, every int) int8 { return int8(1 - frame/every%2*2) }

func TestShotsAtTheDrawnPointHit(t *testing.T) {
	for name, move := range map[string]func(d *duel, frame int){
		"has never moved": func(*duel, int) {},
		"walks":           func(d *duel, frame int) { d.press(d.target, Stick{X: side(frame, 70)}) },
		"walks and stops": func(d *duel, frame int) {
			if d.target.stick.Due() > 0 && frame%70 < 10+frame/140%6*10 {
				require.NoError(d.t, d.target.stick.Input(Stick{X: side(frame, 70)}))
			}
		},
		"stalls and catches up": func(d *duel, frame int) {
			if frame%70 < 10+frame/140%6*10 {
				d.press(d.target, Stick{X: side(frame, 70)})
			}
		},
		"is pushed": func(d *duel, frame int) {
			if frame%67 == 0 {
				d.push(d.target, Spot{X: knockback * float64(side(frame, 67))})
			}
		},
		"teleports": func(d *duel, frame int) {
			in := Stick{Aim: math.Acos(float64(side(frame, 67)))}
			if frame%67 < 4 {
				in.Act = actBlink
			}
			d.press(d.target, in)
		},
		"boards and leaves the ferry": func(d *duel, frame int) {
			if frame == 0 {
				d.push(d.target, Spot{Y: ferryLane})
			}
			var in Stick
			if frame%67 < 4 {
				in.Act = actBoard
			}
			d.press(d.target, in)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			frames := 9000
			if name == "is pushed" { // 0.7 % miss, which 500 shots cannot tell from 1 %
				frames *= 5
			}

			d, shots := newDuel(t, 0.05), 0
			for frame := range frames {
				move(d, frame)
				shots += d.press(d.shooter, Stick{Act: actRifle, Aim: d.aimAt(d.drawn())})
				d.frame()
			}
			d.wait(2 * time.Second)

			hits := int(d.target.me.Wounds)
			t.Logf("%d of %d shots hit, with a delay of %v", hits, shots, d.shooter.timeline.Delay())
			require.Greater(t, shots, 450)
			require.InEpsilon(t, shots, hits, 0.01)
		})
	}
}

func TestHoldingInputsBackDodgesNoShots(t *testing.T) {
	for _, every := range []int{12, 15, 16, 22, 30} { // frames
		d, shots := newDuel(t, 0), 0
		for frame := range 1800 {
			if frame%every == 0 {
				for range every / 2 {
					require.NoError(t, d.target.stick.Input(Stick{X: side(frame, 3*every)}))
				}
			}
			shots += d.press(d.shooter, Stick{Act: actRifle, Aim: d.aimAt(d.drawn())})
			d.frame()
		}
		d.wait(2 * time.Second)

		require.InEpsilon(t, shots, int(d.target.me.Wounds), 0.02, "every %d frames", every)
	}
}

func TestNoShotHitsBeyondTheBound(t *testing.T) {
	d := newDuel(t, 0.05)
	old := Stick{Aim: d.aimAt(d.drawn()), Seen: d.shooter.timeline.Now()}
	d.push(d.target, Spot{X: knockback})

	for _, pause := range []time.Duration{ai.MaxRewind - 50*time.Millisecond, 50 * time.Millisecond, time.Second} {
		d.Advance(pause)
		d.change(d.shooter, func(f *FighterAI) error { return f.fire(old) })
		require.EqualValues(t, 1, ai.Find[Fighter](d.repo, d.target.me.ID()).Wounds, "only the first shot hits")
	}
}

func TestWalkerWithJitterIsDrawnAtAnEvenSpeed(t *testing.T) {
	d := newDuel(t, 0)
	d.push(d.target, Spot{X: -wall})
	d.wait(time.Second)

	for frame := range 330 {
		before := d.drawn()
		d.press(d.target, Stick{X: 1})
		d.frame()
		if frame > 30 {
			require.InEpsilon(t, walkSpeed, (d.drawn().X-before.X)/frameTime.Seconds(), 0.15, "frame %d", frame)
		}
	}
}

func TestArrowFliesFromTheBowAndKnocksItsTargetBack(t *testing.T) {
	d := newDuel(t, 0.05)
	require.Equal(t, 1, d.press(d.shooter, Stick{Act: actBow, Aim: math.Pi / 2}))
	client.Launch[Arrow](d.shooter.stick, func(age time.Duration) Pos {
		return Pos{Y: min(arrowSpeed*age.Seconds()-10, -bodyRadius)} // the page also stops it at the target
	})

	var path []float64
	for range 120 {
		arrows := client.Draw[Arrow, Pos](d.shooter.timeline)
		require.Less(t, len(arrows), 2)
		for _, arrow := range arrows {
			path = append(path, arrow.Position.Y)
		}
		d.frame()
	}

	require.InDelta(t, -10, path[0], 0.01)
	require.InDelta(t, -bodyRadius, path[len(path)-1], 1)
	require.Empty(t, client.Draw[Arrow, Pos](d.shooter.timeline))
	require.InDelta(t, knockback, d.drawn().Y, 0.01)
}
