package economy

import (
	"context"
	"errors"
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/cputime"
)

var benchWaits = flag.Int("waits", 2000, "how many rounds the benchmarks of waits have")

func createHero(ctx context.Context, repo *ai.Repository, _ *Hero) error {
	hero := &HeroAI{Hero: Hero{Bag: Goods{"ruby": 2}}}
	return repo.CreateWait(ctx, hero, ai.Place{At: do.Location{Parent: TownID}})
}

// One handler waits in a loop. The time of a round grows with -waits only if each round uses another object.
func BenchmarkLoopOfWaits(b *testing.B) {
	type round = func(ctx context.Context, repo *ai.Repository, hero *Hero) error

	for _, c := range []struct {
		name  string
		round round
	}{
		{"CreateWait", createHero},
		{"Commit", func(ctx context.Context, _ *ai.Repository, hero *Hero) error {
			hero.Gold++
			return hero.Commit(ctx)
		}},
		{"Transact", func(ctx context.Context, repo *ai.Repository, hero *Hero) error {
			return repo.Transact(ctx, func() error { hero.Gold++; return nil }, &hero.Object)
		}},
		{"Load", func(ctx context.Context, repo *ai.Repository, hero *Hero) error {
			_, err := ai.Load[Hero](ctx, repo, hero.ID())
			return err
		}},
		{"Query", func(ctx context.Context, repo *ai.Repository, _ *Hero) error {
			_, err := ai.Query[Hero](ctx, repo, "Points", 0, 1)
			return err
		}},
		{"Message", func(ctx context.Context, repo *ai.Repository, hero *Hero) error {
			_, err := hero.Pay.SendAt(repo.Now().Add(time.Hour), 1)
			return errors.Join(err, repo.Sleep(ctx, 0))
		}},
		{"Sleep", func(ctx context.Context, repo *ai.Repository, hero *Hero) error {
			hero.Gold++
			return repo.Sleep(ctx, 0)
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			data, ids := stock(b, 1, 0, 0)
			s := openShop(b, data, true, ids)
			defer s.close()

			used := cputime.Used()
			require.NoError(b, s.repo.DoWait(b.Context(), func(ctx context.Context) (err error) {
				for ai.Find[Hero](s.repo, ids[0]) == nil && err == nil { // Restore is activating it
					err = s.repo.Sleep(ctx, time.Millisecond)
				}
				for i := 0; i < *benchWaits && err == nil; i++ {
					err = c.round(ctx, s.repo, ai.Find[Hero](s.repo, ids[0]))
				}
				return err
			}))
			b.ReportMetric(0, "ns/op")
			b.ReportMetric((cputime.Used()-used).Seconds()*1e6/float64(*benchWaits), "CPU-µs/round")
		})
	}
}

// Every 100 objects get a handler of their own, as docs/games/handlers-in-depth.md recommends.
func BenchmarkPagesOfWaits(b *testing.B) {
	data, _ := stock(b, 1, 0, 0)
	s := openShop(b, data, true, nil)
	defer s.close()

	page := func(ctx context.Context) (err error) {
		for i := 0; i < 100 && err == nil; i++ {
			err = createHero(ctx, s.repo, nil)
		}
		return err
	}

	used := cputime.Used()
	require.NoError(b, s.repo.DoWait(b.Context(), func(ctx context.Context) (err error) {
		for n := 0; n < *benchWaits && err == nil; n += 100 {
			err = s.repo.Elsewhere(ctx, "page", func(done func(error)) {
				if err := s.repo.DoThen(ctx, page, done); err != nil {
					done(err)
				}
			})
		}
		return err
	}))
	b.ReportMetric(0, "ns/op")
	b.ReportMetric((cputime.Used()-used).Seconds()*1e6/float64(*benchWaits), "CPU-µs/round")
}
