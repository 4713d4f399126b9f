package action

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// pushEvery knocks a monster back and forth in a handler.
func (f *field) pushEvery(period time.Duration, m *Monster) {
	by := 0.6
	f.game.Every(period, func(context.Context) error {
		by = -by
		ai.Find[Monster](f.game, m.ID()).Pos.X += by
		return nil
	})
}

// thin sends the cells from a distance of 2 on every 400 ms.
func (f *field) thin() {
	f.change(func() { ai.Find[Field](f.game, fieldID).Detail = do.Detail{Rate: 10, Quarter: 2} })
}

func (f *field) setBudget(p *player, bytes int) {
	f.Do(f.game, func(ctx context.Context) error {
		return f.game.Session(p.c.Session().Channel()).SetBudget(ctx, bytes)
	})
}

func TestPushedMonsterIsHitWhereItIsDrawn(t *testing.T) {
	for name, prepare := range map[string]func(*field, *player){
		"alone":                               func(*field, *player) {},
		"near, while far cells are thinned":   func(f *field, _ *player) { f.thin() },
		"within a budget that is not used up": func(f *field, p *player) { f.setBudget(p, 50_000) },
		"beside sheep of a slow tick":         func(f *field, _ *player) { f.graze(500*ms, 3) },
		"while a slow tick changes its glow": func(f *field, _ *player) {
			ai.TickEach(f.game, 300*ms, func(_ context.Context, m *Monster, _ time.Duration) error {
				m.Pos.Glow++
				return nil
			})
		},
		"after a slow tick has walked it": func(f *field, _ *player) {
			walk := f.circle(500 * ms)
			f.play(3 * time.Second)
			f.game.Stop(walk)
		},
		"after a slow tick of the last process has walked it": func(f *field, _ *player) {
			f.circle(500 * ms)
			f.play(3 * time.Second)
			f.Kill("game")
			f.startGame("next")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newField(t)
			p := f.join("player", clean(100*ms))
			m := f.monster(9, 5)
			p.target = m.ID()
			prepare(f, p)

			f.pushEvery(400*ms, m)
			f.play(3 * time.Second)
			f.allHit(5 * time.Second)
		})
	}
}

func TestNoRhythmOfInputsDodgesShots(t *testing.T) {
	for _, pause := range []time.Duration{260 * ms, 500 * ms, 1100 * ms} {
		t.Run(pause.String(), func(t *testing.T) {
			t.Parallel()
			f := newField(t)
			shooter, runner := f.join("shooter", clean(100*ms)), f.join("runner", clean(100*ms))
			shooter.target = runner.me.ID()
			f.setBudget(shooter, 50_000)

			for range 6 {
				f.play(pause)
				require.NoError(t, runner.Input(Stick{}))
				require.NoError(t, runner.Input(Stick{}))
			}
			runner.keys = Stick{X: 1}
			f.allHit(2 * time.Second)
		})
	}
}

func TestSlowTickThatCarriesAPlayerDoesNotDelayIt(t *testing.T) {
	t.Parallel()
	f := newField(t)
	shooter, rider := f.join("shooter", clean(100*ms)), f.join("rider", clean(100*ms))
	shooter.target = rider.me.ID()
	f.game.Tick(500*ms, func(context.Context, time.Duration) error {
		ai.Find[Hero](f.game, rider.me.ID()).Body.X += 0.5
		return nil
	})

	f.allHit(5 * time.Second)
}

// graze makes a sheep, which a tick walks north at 1 m/s.
func (f *field) graze(period time.Duration, x float64) *Sheep {
	s := &Sheep{Pos: Spot{X: x}}
	f.Do(f.game, func(context.Context) error { return f.game.Create(s, cellAt(x, 0)) })
	f.game.Tick(period, func(_ context.Context, dt time.Duration) error {
		s := ai.Find[Sheep](f.game, s.ID())
		s.Pos.Y += dt.Seconds()
		return f.game.Walk(&s.Object)
	})
	return s
}

func TestStepsOfASlowTickAreJoined(t *testing.T) {
	for _, period := range []time.Duration{250 * ms, 500 * ms, time.Second} {
		t.Run(period.String(), func(t *testing.T) {
			t.Parallel()
			f := newField(t, otpdtest.Shards(4), otpdtest.DirectSteps())
			early := f.join("early", clean(100*ms))
			sheep, monster := f.graze(period, 3), f.monster(9, 5)
			f.circle(period)
			f.play(5 * time.Second)
			require.Zero(t, f.unevenShare(early, monster.ID(), 4))
			require.Zero(t, f.unevenShare(early, sheep.ID(), 1), "it crosses into the next cell")

			late := f.join("late", clean(100*ms))
			require.Zero(t, f.unevenShare(late, monster.ID(), 4))
			require.Less(t, late.c.Timeline().Delay(), 200*ms, "only those objects are delayed")
		})
	}
}

func TestThinnedCellIsDrawnEvenlyUntilThePlayerComesNear(t *testing.T) {
	t.Parallel()
	f := newField(t)
	p := f.join("player", clean(100*ms))
	m := f.monster(29, 5)
	f.circle(100 * ms)
	f.thin()
	f.play(3 * time.Second)
	require.Zero(t, f.unevenShare(p, m.ID(), 4))

	p.keys = Stick{X: 1}
	f.play(3 * time.Second)
	p.keys, p.target = Stick{}, m.ID()
	f.play(time.Second)
	f.allHit(3 * time.Second)
}

func TestObjectIsThinnedOnlyWhileItIsInAFarCell(t *testing.T) {
	t.Parallel()
	f := newField(t)
	shooter, runner := f.join("shooter", clean(100*ms)), f.join("runner", clean(100*ms))
	f.thin()

	runner.keys = Stick{X: 1}
	f.play(5 * time.Second)
	runner.keys = Stick{Y: 1}
	f.play(time.Second)
	require.Zero(t, f.unevenShare(shooter, runner.me.ID(), walkSpeed))

	runner.keys = Stick{X: -1, Y: -1}
	f.play(4 * time.Second)
	shooter.target = runner.me.ID()
	f.allHit(2 * time.Second)
}

func TestWatchedObjectInAThinnedCellIsNotDelayed(t *testing.T) {
	t.Parallel()
	f := newField(t)
	p := f.join("player", clean(100*ms))
	m := f.monster(29, 5)
	f.circle(100 * ms)
	f.thin()
	f.play(3 * time.Second)

	f.change(func() { ai.Find[Hero](f.game, p.me.ID()).Target = []do.ID{m.ID()} })
	p.target = m.ID()
	f.play(2 * time.Second)
	f.allHit(3 * time.Second)

	f.change(func() { ai.Find[Hero](f.game, p.me.ID()).Target = nil })
	f.play(3 * time.Second)
	require.Zero(t, f.unevenShare(p, m.ID(), 4))
}

func TestCellsThatWaitForABudgetAreDrawnEvenlyUntilItEnds(t *testing.T) {
	t.Parallel()
	f := newField(t)
	p := f.join("player", clean(100*ms))
	var far *Monster
	for i := range 60 {
		far = f.monster(29+float64(i%2)*10, float64(i%6*10-25))
	}
	walk := f.circle(50 * ms)

	f.setBudget(p, 4000)
	f.play(6 * time.Second)
	require.Less(t, f.unevenShare(p, far.ID(), 4), 0.05)

	f.game.Stop(walk)
	f.play(3 * time.Second)
	p.target = far.ID()
	f.pushEvery(400*ms, far)
	f.allHit(3 * time.Second)
}

func TestOutageThinsNothingWithinABudget(t *testing.T) {
	t.Parallel()
	f, p := newRange(t, clean(100*ms))
	f.setBudget(p, 50_000)

	f.SetLink("player", otpdtest.Link{Loss: 1})
	f.play(3 * time.Second)
	f.SetLink("player", clean(100*ms))
	f.play(2 * time.Second)
	f.allHit(3 * time.Second)
}

func TestMonsterOfASlowTickIsHitSoonAfterItIsPushed(t *testing.T) {
	t.Parallel()
	f := newField(t)
	p := f.join("player", clean(100*ms))
	m := f.monster(9, 5)
	walk := f.circle(500 * ms)
	f.play(3 * time.Second)

	f.game.Stop(walk)
	f.pushEvery(300*ms, m)
	f.play(1200 * ms)
	p.target = m.ID()
	f.allHit(2 * time.Second)
}

func TestSlowTickThatOnlyNudgesAWalkerDoesNotDelayIt(t *testing.T) {
	t.Parallel()
	f, p := newRange(t, clean(100*ms))
	f.game.Tick(730*ms, func(context.Context, time.Duration) error {
		ai.Find[Monster](f.game, p.target).Pos.X += 0.05
		return nil
	})

	s := f.play(8 * time.Second)
	require.Greater(t, s.shots, 200)
	require.LessOrEqual(t, s.missed, 2)
}

func TestWatchedObjectsThatWaitForABudgetAreDrawnEvenly(t *testing.T) {
	t.Parallel()
	f := newField(t)
	p := f.join("player", clean(100*ms))
	var watched []do.ID
	for range 12 {
		watched = append(watched, f.monster(109, 5).ID())
	}
	f.change(func() { ai.Find[Hero](f.game, p.me.ID()).Target = watched })
	f.circle(50 * ms)

	f.setBudget(p, 1000)
	f.play(8 * time.Second)
	require.Less(t, f.unevenShare(p, watched[0], 4), 0.05)
}

func TestSlowTickOfAnotherProcessDelaysNoPlayer(t *testing.T) {
	t.Parallel()
	f := newField(t)
	shooter, rider := f.join("shooter", clean(100*ms)), f.join("rider", clean(100*ms))
	shooter.target = rider.me.ID()

	wind := f.AI("wind")
	_, err := wind.AddInterest(fieldID, cellAt(0, 0).Zone)
	require.NoError(t, err)
	f.Settle()
	wind.Tick(500*ms, func(context.Context, time.Duration) error {
		ai.Find[Hero](wind, rider.me.ID()).Body.X += 0.5
		return nil
	})

	f.allHit(5 * time.Second)
}
