package otpdtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

type Sentry struct {
	do.Object
	Wage   int32                `do:"required,db"`
	Rounds int32                `do:"required"`
	Heard  []int32              `do:"required"`
	Hail   do.Event[int32]      `do:"airecv"`
	Muster do.Call[int32, bool] `do:"airecv"`
}

// barracks is one process that runs sentries.
type barracks struct {
	repo    *ai.Repository
	stop    func()
	dawdles time.Duration // before each patrol
	alerted int
	patrols int
	ticks   int
}

type SentryAI struct {
	Sentry
	*barracks
}

func (s *SentryAI) OnRunHere() {
	s.repo.Every(time.Second, s.patrol)
}

func (s *SentryAI) patrol(ctx context.Context) error {
	alert := func(context.Context) error { s.alerted++; return nil }
	if s.dawdles > 0 {
		err := s.repo.Sleep(ctx, s.dawdles)
		s.repo.After(time.Second, alert)
		return err
	}

	s.Rounds++
	s.patrols++
	s.repo.After(time.Minute, alert)
	if s.Rounds == 1 {
		ai.TickEach(s.repo, time.Second, func(context.Context, *Sentry, time.Duration) error { s.ticks++; return nil })
	}
	return nil
}

func (s *SentryAI) OnHail(n int32) { s.Heard = append(s.Heard, n) }

// OnMuster is OnHail after a look at all sentries.
func (s *SentryAI) OnMuster(n int32) (bool, error) {
	s.OnHail(n)
	return len(ai.FindAll[Sentry](s.repo)) > 0, nil
}

type garrison struct {
	*otpdtest.World
	t       *testing.T
	officer *ai.Repository
	errs    []error
}

func newGarrison(t *testing.T) *garrison {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Sentry{}))
	w := otpdtest.New(t, r)
	return &garrison{World: w, t: t, officer: w.AI("officer")}
}

func (g *garrison) open(name string, cfg ai.Config) *barracks {
	b := new(barracks)
	cfg.Registry = do.NewRegistry()
	require.NoError(g.t, cfg.Registry.Behave(func() *SentryAI { return &SentryAI{barracks: b} }))

	g.Start(name, func(ctx context.Context) (err error) {
		ctx, b.stop = context.WithCancel(ctx)
		b.repo, err = ai.Connect(ctx, cfg)
		if err != nil {
			return err
		}
		return b.repo.Run(ctx)
	})
	return b
}

func (g *garrison) enlist(b *barracks) (id do.ID) {
	g.Do(b.repo, func(ctx context.Context) (err error) {
		id, err = b.repo.CreateStored(ctx, &Sentry{}, ai.Place{})
		require.NoError(g.t, err)
		_, err = b.repo.Activate(ctx, id, ai.Place{})
		return err
	})
	return id
}

func (g *garrison) takeOver(b *barracks, id do.ID) {
	g.Do(b.repo, func(ctx context.Context) error { return b.repo.TakeOver(ctx, id) })
}

// tell has the officer use a sentry, and does not wait for that.
func (g *garrison) tell(id do.ID, fn func(ctx context.Context, s *Sentry) error) {
	require.NoError(g.t, g.officer.Do(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Hour)
		defer cancel()

		s, err := ai.Remote[Sentry](ctx, g.officer, id)
		if err == nil {
			err = fn(ctx, s)
		}
		g.errs = append(g.errs, err)
		return nil
	}))
	g.Settle()
}

func (g *garrison) hail(id do.ID, n int32) {
	g.tell(id, func(_ context.Context, s *Sentry) error { return s.Hail.Send(n) })
}

func (g *garrison) muster(id do.ID, n int32) {
	g.tell(id, func(ctx context.Context, s *Sentry) error {
		_, err := s.Muster.Call(ctx, n)
		return err
	})
}

func (g *garrison) hasHeard(b *barracks, id do.ID, want ...int32) {
	g.t.Helper()
	require.NoError(g.t, errors.Join(g.errs...))
	g.Do(b.repo, func(context.Context) error {
		require.Equal(g.t, want, ai.Find[Sentry](b.repo, id).Heard)
		return nil
	})
}

// stall has a sentry wait for a database that does not answer.
func (g *garrison) stall(b *barracks, id do.ID) {
	g.SetDatabaseLink(otpdtest.Link{Loss: 1})
	require.NoError(g.t, b.repo.DoThen(context.Background(), func(context.Context) error {
		ai.Find[Sentry](b.repo, id).Wage++
		_, err := ai.Insert(b.repo, &Sentry{})
		return err
	}, func(error) {}))
	g.Settle()
}

func TestTimersOfOnRunHereEndWhenAnotherProcessRunsTheObject(t *testing.T) {
	g := newGarrison(t)
	first, second := g.open("first", ai.Config{}), g.open("second", ai.Config{})
	id := g.enlist(first) // which owns it, and so keeps its Go object
	g.Advance(2 * time.Second)

	g.takeOver(second, id)
	g.Advance(3 * time.Second)
	g.takeOver(first, id)
	g.Advance(time.Minute)

	require.Equal(t, 62, first.patrols)
	require.Equal(t, 3, second.patrols)
	require.Zero(t, first.alerted+second.alerted)
	require.Equal(t, 1, first.ticks)
	g.Do(first.repo, func(context.Context) error {
		require.EqualValues(t, 65, ai.Find[Sentry](first.repo, id).Rounds)
		return nil
	})
}

func TestTimerOfOnRunHereStartsNoOtherAfterItsObjectHasLeft(t *testing.T) {
	g := newGarrison(t)
	a, b := g.open("a", ai.Config{}), g.open("b", ai.Config{})
	a.dawdles = time.Second
	id := g.enlist(a)
	g.Advance(1500 * time.Millisecond)

	g.takeOver(b, id)
	g.Advance(5 * time.Second)
	require.Zero(t, a.alerted)
	require.Equal(t, 5, b.patrols)
}

func TestAdoptedObjectDoesNotWaitForItsDeadProcess(t *testing.T) {
	g := newGarrison(t)
	id := g.enlist(g.open("first", ai.Config{Keep: true}))
	g.Kill("first")

	second := g.open("second", ai.Config{})
	g.takeOver(second, id)
	g.hail(id, 1)
	g.hasHeard(second, id, 1)
}

func TestRoleLeavesWhatHasNotBegunToItsNextProcess(t *testing.T) {
	g, cfg := newGarrison(t), ai.Config{Role: "guard"}
	first := g.open("first", cfg)
	stuck, id := g.enlist(first), g.enlist(first)
	second := g.open("second", cfg)

	g.stall(first, stuck)
	g.muster(id, 1)
	g.hail(id, 2)
	first.stop()
	g.Advance(time.Second)
	g.hail(id, 3)

	g.Advance(7500 * time.Millisecond) // the next process has begun, with one sentry in doubt
	g.hail(id, 4)
	g.SetDatabaseLink(otpdtest.Link{})
	g.Advance(5 * time.Second)
	g.hasHeard(second, id, 1, 2, 3, 4)
}
