package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

var tillRounds = flag.Int("till.rounds", 2, "how often TestTill kills a daemon, for each number of shards")

// cashier is an AI that moves gold between coffers in ordinary handlers.
type cashier struct {
	r   *ai.Repository
	ids []do.ID
}

// newCashier stores a coffer in each of some partitions.
func newCashier(t testing.TB, join string, partitions []do.Partition) *cashier {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Coffer{}))
	c := &cashier{r: joined(t, join, "cashier", registry, 0), ids: make([]do.ID, len(partitions))}
	drive(t, c.r.Run)
	errs := make([]error, len(partitions))
	var wg sync.WaitGroup
	for i, p := range partitions {
		wg.Go(func() {
			errs[i] = c.r.DoWait(t.Context(), func(ctx context.Context) (err error) {
				coffer := do.New[Coffer]()
				coffer.Gold = cofferGold
				c.ids[i], err = c.r.CreateStored(ctx, coffer, ai.Place{Partition: p})
				return err
			})
		})
	}
	wg.Wait()
	for _, err := range errs {
		require.NoError(t, err)
	}
	return c
}

// pay pays one gold, after it has loaded the coffers that are not in memory. It returns how often the payer has paid.
func (c *cashier) pay(ctx context.Context, from, to int, commit bool) (int64, error) {
	var count int64 // only read after a success: if ctx ends first, the handler may still run
	err := c.r.DoWait(ctx, func(ctx context.Context) error {
		for _, id := range []do.ID{c.ids[from], c.ids[to]} {
			if ai.Find[Coffer](c.r, id) == nil {
				if _, err := c.r.Activate(ctx, id, ai.Place{}); err != nil {
					return err
				}
			}
		}
		payer, payee := ai.Find[Coffer](c.r, c.ids[from]), ai.Find[Coffer](c.r, c.ids[to])
		if payer == nil || payee == nil {
			return ai.ErrNoObject
		}
		payer.Gold, payer.Count, payee.Gold = payer.Gold-1, payer.Count+1, payee.Gold+1
		if count = payer.Count; commit {
			return payer.Commit(ctx)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return count, nil
}

// TestTill has 200 payers pay into one till, half of them with Commit. PostgreSQL stalls, and one of three daemons is killed. No gold is
// made or lost, and every acknowledged payment is in the rows.
func TestTill(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, shards := range []int{1, 4} {
		t.Run(fmt.Sprint("shards=", shards), func(t *testing.T) { till(t, shards) })
	}
}

func till(t *testing.T, shards int) {
	const payers = 200
	pg := testpg.Own(t)
	flags := clustered(pg.URL(), fmt.Sprint("--shards=", shards))
	all := []*server{serve(t, t.TempDir(), flags...), serve(t, t.TempDir(), flags...), serve(t, t.TempDir(), flags...)}
	partitions := make([]do.Partition, 1+payers) // the till is the first
	for i := range partitions {
		partitions[i] = do.Partition(1 + i%8)
	}
	c := newCashier(t, all[0].join, partitions)

	var acked [1 + payers]atomic.Int64
	var commits atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer func() { stop(); wg.Wait() }()
	for i := 1; i <= payers; i++ {
		wg.Go(func() {
			for commit := i/8%2 == 0; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) { // leaves the daemons some CPU
				if count, err := c.pay(ctx, i, 0, commit); err == nil {
					acked[i].Store(count)
					commits.Add(1)
				}
			}
		})
	}
	progress := func() {
		before := commits.Load()
		require.Eventually(t, func() bool { return commits.Load() >= before+payers }, patience, 5*time.Millisecond, "the payments do not go on")
	}
	audit := func(round int) {
		least := make(map[do.ID]int64)
		for i, id := range c.ids {
			least[id] = acked[i].Load()
		}
		conn, err := pgx.Connect(ctx, pg.URL())
		require.NoError(t, err)
		defer conn.Close(ctx)
		rows, err := conn.Query(ctx, `SELECT otpd_id, "Gold", "Count" FROM "Coffer"`)
		require.NoError(t, err)
		var id [16]byte
		var gold, count, sum int64
		_, err = pgx.ForEachRow(rows, []any{&id, &gold, &count}, func() error {
			require.GreaterOrEqual(t, count, least[id], "round %d: an acknowledged Commit of %v is lost", round, do.ID(id))
			sum += gold
			return nil
		})
		require.NoError(t, err)
		require.EqualValues(t, len(c.ids)*cofferGold, sum, "round %d: the sum of the gold", round)
	}

	progress()
	for round := 1; round <= *tillRounds; round++ {
		victim := rand.IntN(len(all))
		if round%2 == 1 { // the oldest daemon tends to lead, and to have the database role and the only shard
			victim = 0
		}
		require.NoError(t, pg.Hang())
		time.Sleep(300*time.Millisecond + rand.N(700*time.Millisecond)) // the stall is what is tested
		all[victim].kill()
		require.NoError(t, pg.Resume())
		audit(round)
		all = append(append(all[:victim], all[victim+1:]...), serve(t, t.TempDir(), flags...))
		progress()
		audit(round)
	}
	t.Logf("%d rounds, %d commits acknowledged", *tillRounds, commits.Load())
}

// BenchmarkShards measures a payment with Commit between two rows of one shard, and between rows of two. Each payer has a payee of its own.
func BenchmarkShards(b *testing.B) {
	s := serve(b, b.TempDir(), "--db="+testpg.Own(b, testpg.WithFsync()).URL(), "--shards=2")
	for _, layout := range []struct {
		name  string
		payee do.Partition
	}{{"one-shard", 3}, {"two-shards", 2}} {
		for _, payers := range []int{1, 64} {
			b.Run(fmt.Sprintf("%s/payers=%d", layout.name, payers), func(b *testing.B) {
				var partitions []do.Partition
				for range payers {
					partitions = append(partitions, 1, layout.payee)
				}
				c := newCashier(b, s.join, partitions)
				run := func(payments int) {
					var made atomic.Int64
					var wg sync.WaitGroup
					for i := range payers {
						wg.Go(func() {
							for made.Add(1) <= int64(payments) {
								if _, err := c.pay(b.Context(), 2*i, 2*i+1, true); err != nil {
									b.Error(err)
									return
								}
							}
						})
					}
					wg.Wait()
				}
				run(4 * payers) // loads the coffers
				b.ResetTimer()
				run(b.N)
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "payments/s")
			})
		}
	}
}
