package economy

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/sys/cputime"
	"github.com/otpd/otpd/server"
)

// Each benchmark runs a daemon and the game in this process, so its CPU time includes both, their bus and SQLite. The
// game is not in dev mode. Run them with -benchtime=1x, except for BenchmarkMessageToAnObjectInMemory.

var (
	benchMessages = flag.Int("messages", 100_000, "how many messages the benchmarks store")
	benchDatabase = flag.String("db", "", "the URL of an empty PostgreSQL database for one benchmark; none: SQLite")
)

// shop is a daemon and a game with one root.
type shop struct {
	b     *testing.B
	close func()
	repo  *ai.Repository
}

// openShop starts the server, with some heroes in memory. Without methods it delivers nothing.
func openShop(b *testing.B, data string, methods bool, active []do.ID) *shop {
	s, g, started := &shop{b: b}, new(Game), make(chan struct{})
	game := server.Game{
		Name: "shop", Classes: g.Classes,
		Start: func(repo *ai.Repository) error {
			s.repo = repo
			close(started)
			return g.Start(repo)
		},
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			err := repo.CreateWait(ctx, &TownAI{}, ai.Place{ID: TownID})
			if err != nil || len(active) == 0 {
				return err
			}
			return ai.ActivateAll(ctx, repo, func(ai.Row[Hero]) (ai.Place, bool) {
				return ai.Place{At: do.Location{Parent: TownID}}, true
			})
		},
	}
	if !methods {
		game.Classes = func(r *do.Registry) error {
			return errors.Join(r.Class(Land{}), r.Class(Hero{}), r.Class(House{}), r.Class(Town{}))
		}
		game.Restore = nil
	}

	flags := []string{
		"--data=" + data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--dev",
		"--log-level=error",
	}
	if *benchDatabase != "" {
		flags = append(flags, "--db="+*benchDatabase)
	}
	daemon, err := server.Start(b.Context(), server.Game{}, flags...)
	require.NoError(b, err)

	// The backlog stands for one that comes due in a running game, where no message is a suspect.
	ctx, stop := context.WithCancel(aicore.WithCleanStart(b.Context()))
	ended := make(chan error, 1)
	log := slog.New(slog.NewTextHandler(b.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	go func() { ended <- game.Run(ctx, ai.Config{URL: "file:" + filepath.Join(data, "join.url"), Log: log}) }()
	select {
	case <-started:
	case err := <-ended:
		b.Fatal(err)
	}

	s.close = func() {
		stop()
		require.NoError(b, errors.Join(<-ended, daemon.Stop()))
	}
	return s
}

// inPages calls fn n times, in handlers of 200 calls.
func (s *shop) inPages(n int, fn func(i int) error) {
	for from := 0; from < n; from += 200 {
		require.NoError(s.b, s.repo.DoWait(s.b.Context(), func(context.Context) (err error) {
			for i := from; i < min(n, from+200) && err == nil; i++ {
				err = fn(i)
			}
			return err
		}))
	}
}

// stock makes a database with some heroes, and messages for them that are due after a time.
func stock(b *testing.B, heroes, messages int, after time.Duration) (data string, ids []do.ID) {
	data, ids = b.TempDir(), make([]do.ID, heroes)
	s := openShop(b, data, false, nil)
	defer s.close()

	s.inPages(heroes, func(i int) (err error) {
		ids[i], err = ai.Insert(s.repo, &Hero{})
		return err
	})
	s.inPages(messages, func(i int) error {
		_, err := ai.To[Hero](s.repo, ids[i%heroes]).Pay.SendAt(time.Now().Add(after), 1)
		return err
	})
	return data, ids
}

func (s *shop) delivered() int {
	for _, m := range s.repo.Metrics() {
		if m.Name == "otpd_ai_messages_delivered_total" {
			return int(m.Value)
		}
	}
	return 0
}

func (s *shop) await(delivered int, pause time.Duration) {
	for end := time.Now().Add(10 * time.Minute); s.delivered() < delivered; time.Sleep(pause) {
		require.True(s.b, time.Now().Before(end), "%d of %d were delivered", s.delivered(), delivered)
	}
}

// An operation lasts from the sender's handler until the effect is on disk.
func BenchmarkMessageToAnObjectInMemory(b *testing.B) {
	data, ids := stock(b, 1, 0, 0)
	s := openShop(b, data, true, ids)
	defer s.close()

	for n := 1; b.Loop(); n++ {
		s.inPages(1, func(int) error { return ai.To[Hero](s.repo, ids[0]).Pay.Send(1) })
		s.await(n, 100*time.Microsecond)
	}
}

// All messages are due at once, while a game loop runs with a period of 50 ms.
func BenchmarkMessagesAtMidnight(b *testing.B) {
	n := *benchMessages
	for _, c := range []struct {
		name   string
		heroes int
		active bool
	}{{"OneRow", 1, false}, {"OneRowEach", n, false}, {"OneObjectEach", n, true}} {
		b.Run(c.name, func(b *testing.B) {
			data, ids := stock(b, c.heroes, n, 0)
			if !c.active {
				ids = nil
			}
			s := openShop(b, data, true, ids)
			defer s.close()

			const period = 50 * time.Millisecond
			var latest atomic.Int64
			s.inPages(1, func(int) error {
				last := time.Now()
				s.repo.Tick(period, func(context.Context, time.Duration) error {
					latest.Store(max(latest.Load(), int64(time.Since(last)-period)))
					last = time.Now()
					return nil
				})
				return nil
			})

			s.await(1, time.Millisecond)
			began, used, left := time.Now(), cputime.Used(), float64(n-s.delivered())
			s.await(n, 10*time.Millisecond)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(left/time.Since(began).Seconds(), "messages/s")
			b.ReportMetric(left/(cputime.Used()-used).Seconds(), "messages/CPU-s")
			b.ReportMetric(time.Duration(latest.Load()).Seconds()*1000, "ms-latest-tick")
		})
	}
}

// The server is idle, with and without messages that are due in a week.
func BenchmarkMessagesForNextWeek(b *testing.B) {
	for name, n := range map[string]int{"None": 0, "Many": *benchMessages} {
		b.Run(name, func(b *testing.B) {
			data, _ := stock(b, 1000, n, 7*24*time.Hour)
			s := openShop(b, data, true, nil)
			defer s.close()

			const idle = 16 * time.Second
			time.Sleep(time.Second)
			used := cputime.Used()
			time.Sleep(idle)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric((cputime.Used()-used).Seconds()/idle.Seconds()*1000, "CPU-ms/s")
		})
	}
}
