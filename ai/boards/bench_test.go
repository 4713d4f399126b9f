package boards_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/sys/cputime"
	"github.com/otpd/otpd/server"
)

var (
	benchEntries  = flag.Int("entries", 20_000, "the size of the benchmarks' board")
	benchData     = flag.String("data", "", "a directory in which the board stays for the next run")
	benchPostgres = flag.Bool("postgres", false, "use PostgreSQL instead of SQLite")
)

// BenchmarkBoard runs a daemon and a game in this process, so its CPU time includes both, their bus and SQLite, but not
// PostgreSQL. Nine in ten of the board's scores are equal.
func BenchmarkBoard(b *testing.B) {
	repo := startServer(b)
	board, n := boards.Named(repo, season), *benchEntries
	anybody := func() int { return rand.IntN(n) }
	score := func(i int) error { return board.Set(scored(i, int64(rand.IntN(10)/9*rand.IntN(3000)), 0)) }
	total := 0
	top := func(ctx context.Context) error {
		page, err := board.Top(ctx, "", 10)
		total = int(page.Total)
		return err
	}

	require.NoError(b, repo.DoWait(b.Context(), top))
	for total < n {
		first := total
		require.NoError(b, repo.DoWait(b.Context(), func(context.Context) (err error) {
			for i := first; i < min(n, first+900) && err == nil; i++ {
				err = score(i)
			}
			return err
		}))
		require.NoError(b, repo.DoWait(b.Context(), top))
	}

	measure := func(name string, players int, handler func(context.Context) error) {
		b.Run(name, func(b *testing.B) {
			before := cputime.Used()
			var all sync.WaitGroup
			for first := range players {
				all.Go(func() {
					for i := first; i < b.N; i += players {
						if err := repo.DoWait(b.Context(), handler); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
			require.NoError(b, repo.DoWait(b.Context(), top)) // all scores are on the board

			b.ReportMetric(float64((cputime.Used()-before).Microseconds())/float64(b.N), "cpu-µs/op")
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "ops/s")
		})
	}
	around := func(neighbours int) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := board.Around(ctx, player(anybody()), neighbours)
			return err
		}
	}

	measure("rank", 16, around(0))
	measure("neighbours", 16, around(3))
	measure("top", 16, top)
	measure("score", 200, func(context.Context) error { return score(anybody()) })
}

func startServer(b *testing.B) *ai.Repository {
	data := cmp.Or(*benchData, b.TempDir())
	flags := []string{
		"--data=" + data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--dev",
		"--log-level=error",
	}
	if *benchPostgres {
		flags = append(flags, "--db="+testpg.URL(b))
	}
	daemon, err := server.Start(b.Context(), server.Game{}, flags...)
	require.NoError(b, err)

	started := make(chan *ai.Repository, 1)
	game := server.Game{Name: "boards", Classes: boards.Register, Start: func(repo *ai.Repository) error {
		started <- repo
		return nil
	}}

	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	config := ai.Config{URL: "file:" + filepath.Join(data, "join.url"), Log: slog.New(slog.DiscardHandler)}
	go func() { ended <- game.Run(ctx, config) }()
	b.Cleanup(func() {
		stop()
		require.NoError(b, errors.Join(<-ended, daemon.Stop()))
	})
	return <-started
}
