package otpdtest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

const day = 24 * time.Hour

func TestWorldStartsAtADate(t *testing.T) {
	t.Parallel()
	for _, year := range []int{1971, 2020, 2249} {
		start := time.Date(year, 3, 29, 1, 59, 0, 0, time.FixedZone("CET", 3600))
		w := New(t, registry(t), StartAt(start))
		require.True(t, start.Equal(w.Now()), w.Now())

		game := w.AI("game", kennel)
		player := w.Client("ann", climb, look)
		w.Advance(time.Second)
		require.WithinDuration(t, start, game.Now(), 2*time.Second)

		now, _, ok := player.Now()
		require.True(t, ok)
		require.WithinDuration(t, w.Now(), now, time.Millisecond)
	}
	require.Equal(t, "Wed 2200-01-01 12:00", New(t, nil).Now().UTC().Format("Mon 2006-01-02 15:04"))
}

// Belfry has a daily alarm that catches up.
type Belfry struct {
	do.Object
	Rung  int64                         `do:"required,broadcast"`
	Swing do.Call[time.Duration, int64] `do:"clsend"`
	Ring  do.Alarm
}

type BelfryAI struct {
	Belfry
	repo *ai.Repository
	next time.Time
}

func (b *BelfryAI) OnRing() error {
	b.Rung++
	b.next = b.next.Add(day)
	return b.Ring.Set(b.next)
}

// OnSwing waits until a timeout, and returns after how many seconds that has come.
func (b *BelfryAI) OnSwing(ctx context.Context, timeout time.Duration) (int64, error) {
	if deadline, _ := ctx.Deadline(); deadline.Before(time.Now()) {
		return 0, errors.New("a library would give up at once")
	}

	began := b.repo.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := b.repo.Sleep(ctx, time.Minute); err == nil {
		return 0, errors.New("the timeout has not come")
	}
	return int64(b.repo.Now().Sub(began).Round(time.Second) / time.Second), nil
}

// belfryWorld returns a game with a belfry in its yard, and that as a player sees it.
func belfryWorld(t testing.TB, options ...Option) (*World, *ai.Repository, *client.Repository, *Belfry) {
	r := registry(t)
	require.NoError(t, r.Behave(func() *BelfryAI { return &BelfryAI{} }))

	w := New(t, r, options...)
	game := w.AI("game", kennel, func(ctx context.Context, repo *ai.Repository) error {
		b := &BelfryAI{repo: repo, next: repo.Now().Add(day)}
		if err := repo.CreateWait(ctx, b, ai.Place{At: yard()}); err != nil {
			return err
		}
		return b.Ring.Set(b.next)
	})
	player := w.Client("ann", climb, look)
	return w, game, player, client.FindAll[Belfry](player)[0]
}

func TestTimeoutsWorkInThePast(t *testing.T) {
	t.Parallel()
	_, _, player, belfry := belfryWorld(t, StartAt(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)))

	seconds, err := Call(player, &belfry.Swing, 3*time.Second)
	require.NoError(t, err)
	require.EqualValues(t, 3, seconds)
}

func TestSkipRunsWhatIsDueAndKeepsPlayers(t *testing.T) {
	t.Parallel()
	w, game, player, belfry := belfryWorld(t)
	dog := client.FindAll[Dog](player)[0]

	var steps []time.Duration
	game.Tick(50*time.Millisecond, func(_ context.Context, dt time.Duration) error {
		steps = append(steps, dt)
		return nil
	})
	w.Advance(20 * time.Millisecond)

	began := w.Now()
	for range 3 {
		w.Skip(10*day + 40*time.Millisecond)
	}
	require.Equal(t, 30*day+120*time.Millisecond, w.Now().Sub(began))
	require.EqualValues(t, 30, belfry.Rung, "the alarm catches up")
	require.EqualValues(t, 3, dog.Hours, "the hourly timer runs once for each skip")

	w.Advance(100 * time.Millisecond)
	require.Len(t, steps, 5)
	for _, dt := range steps {
		require.Equal(t, 50*time.Millisecond, dt)
	}

	_, err := Call(player, &dog.Fetch, "bone")
	require.NoError(t, err)
	now, _, _ := player.Now()
	require.WithinDuration(t, w.Now(), now, time.Millisecond)
}

func TestSkipEndsACallThatWaits(t *testing.T) {
	t.Parallel()
	w, _, player, _ := belfryWorld(t)
	dog := client.FindAll[Dog](player)[0]

	var failure error
	require.NoError(t, player.Do(func(ctx context.Context) error {
		_, failure = dog.Fetch.Call(ctx, "stick")
		return nil
	}))
	w.Skip(day)
	require.Error(t, failure)
}

// fatal records why a test would have ended.
type fatal struct{ testing.TB }

func (fatal) Fatalf(format string, _ ...any) { panic(format) }

func TestImpossibleTimesAreRefused(t *testing.T) {
	t.Parallel()
	for _, start := range []time.Time{{}, latestTime} {
		require.Panics(t, func() { New(fatal{t}, nil, StartAt(start)) })
	}

	w := New(fatal{t}, nil)
	require.Panics(t, func() { w.Skip(-time.Second) })
	require.Panics(t, func() { w.Skip(60 * 365 * day) })
}

func BenchmarkSkip(b *testing.B) {
	for name, days := range map[string]time.Duration{"100 alarms": 100, "1000 alarms": 1000} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				w, _, _, _ := belfryWorld(b)
				w.Skip(days * day)
			}
		})
	}
}
