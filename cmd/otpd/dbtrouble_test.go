package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// What other people do to the database while a world runs, stops or starts.

// sqlSession runs statements in a session that lasts until it is closed, or the test ends.
func sqlSession(t *testing.T, db string, statements ...string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), db)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the server may be gone
	for _, s := range statements {
		_, err = conn.Exec(t.Context(), s)
		require.NoError(t, err, s)
	}
	return conn
}

func (c *cashier) pays(t *testing.T, from, to int, commit bool) {
	t.Helper()
	_, err := c.pay(t.Context(), from, to, commit)
	require.NoError(t, err)
}

// paysUnwritten pays from the first coffer to the second as a timer would, so nothing waits for the database.
func (c *cashier) paysUnwritten(t *testing.T) {
	t.Helper()
	applied := make(chan error, 1)
	require.NoError(t, c.r.DoThen(t.Context(), func(context.Context) error {
		payer, payee := ai.Find[Coffer](c.r, c.ids[0]), ai.Find[Coffer](c.r, c.ids[1])
		payer.Gold--
		payer.Count++
		payee.Gold++
		return nil
	}, func(err error) { applied <- err }))
	require.NoError(t, <-applied)
}

const (
	allGold     = `SELECT sum("Gold")::bigint FROM "Coffer"`
	allPayments = `SELECT sum("Count")::bigint FROM "Coffer"`
)

// A constraint refuses the payer's count. The gold of both sides is stored.
func TestAddedConstraintCostsOneValue(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, constraint := range []string{
		`UNIQUE ("Count")`,
		`UNIQUE ("Count") DEFERRABLE INITIALLY DEFERRED`,
		`FOREIGN KEY ("Count") REFERENCES known DEFERRABLE INITIALLY DEFERRED NOT VALID`,
	} {
		db := testpg.URL(t)
		c := newCashier(t, serve(t, t.TempDir(), "--db="+db).join, []do.Partition{1, 1})
		c.pays(t, 0, 1, true)
		sqlSession(t, db, `UPDATE "Coffer" SET "Count" = 2 WHERE "Count" = 0`, "CREATE TABLE known (n bigint PRIMARY KEY)", `ALTER TABLE "Coffer" ADD `+constraint)
		_, err := c.pay(t.Context(), 0, 1, true)
		require.ErrorIs(t, err, wire.CodeValue, constraint)
		require.EqualValues(t, cofferGold+2, number(t, db, `SELECT max("Gold") FROM "Coffer"`), constraint)
		require.EqualValues(t, 2*cofferGold, number(t, db, allGold), constraint)
	}
}

// PostgreSQL reports a commit as successful if its wait for the synchronous replica is canceled.
func TestCommitWaitsForTheSynchronousReplica(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.Own(t, testpg.WithFsync()).URL()
	s := serve(t, t.TempDir(), "--db="+db)
	c := newCashier(t, s.join, []do.Partition{1, 1})
	c.pays(t, 0, 1, true)
	conn := sqlSession(t, db, "ALTER SYSTEM SET synchronous_standby_names = 'gone'", "SELECT pg_reload_conf()")
	var acked atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer func() { stop(); wg.Wait() }()
	wg.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) { // a refused payment returns at once
			if count, err := c.pay(ctx, 0, 1, true); err == nil {
				acked.Store(count)
			}
		}
	})
	cancelWaits := func(n int) {
		s.until(func() bool {
			var canceled int
			require.NoError(t, conn.QueryRow(ctx, "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'").Scan(&canceled))
			n -= canceled
			return n <= 0
		}, "commits wait for the replica")
	}
	s.until(func() bool {
		return number(t, db, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") > 0
	}, "a commit waits for the replica")
	replicated := number(t, db, allPayments) // a commit that waits is not visible
	cancelWaits(4)
	require.LessOrEqual(t, acked.Load(), replicated)

	sqlSession(t, db, "ALTER SYSTEM RESET synchronous_standby_names", "SELECT pg_reload_conf()")
	s.until(func() bool { return acked.Load() > replicated }, "the payments go on")
}

// Saving takes longer than db_wait and than any order, and loading longer than a daemon waits for the hosts of its partitions.
func TestLargeWorldIsSavedInASlowDatabase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.URL(t)
	flags := clustered(db, "--shards=1", "--db-wait=5s")
	s := serve(t, t.TempDir(), flags...)
	run(t, s, ai.Place{}, largeWorld)
	s.until(func() bool { return objectsAt([]*server{s}) == largeWorld+1 }, "all objects")
	conn := sqlSession(t, db, "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(2); RETURN NEW; END $$",
		"CREATE TRIGGER slow BEFORE INSERT ON otpd_saved FOR EACH ROW EXECUTE FUNCTION slow()")
	s.signal(syscall.SIGTERM).succeeds()
	parts := number(t, db, "SELECT count(*) FROM otpd_saved")
	require.Greater(t, parts, int64(5))

	_, err := conn.Exec(t.Context(), fmt.Sprintf(`ALTER TABLE otpd_saved RENAME TO fast;
		CREATE FUNCTION slowly(data bytea) RETURNS bytea STABLE LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(32.0 / %d); RETURN data; END $$;
		CREATE VIEW otpd_saved AS SELECT epoch, part, slowly(data) AS data FROM fast`, parts))
	require.NoError(t, err)
	serve(t, t.TempDir(), flags...).says(fmt.Sprintf(`"objects":%d`, largeWorld+1))
}

// All daemons are stopped amid payments between shards, and come back with another number of shards.
func TestClusterStopsAmidPayments(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const payers = 24
	s := newSite(t, testpg.URL(t), 3).start(4)
	partitions := make([]do.Partition, 1+payers)
	for i := range partitions {
		partitions[i] = do.Partition(1 + i%8)
	}
	c := newCashier(t, s.joinFile(), partitions)
	var paid atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer func() { stop(); wg.Wait() }()
	for i := 1; i <= payers; i++ {
		wg.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) { // leaves the daemons some CPU
				if _, err := c.pay(ctx, i, 0, i/8%2 == 0); err == nil {
					paid.Add(1)
				}
			}
		})
	}
	for _, shards := range []int{3, 1, 9, 0} {
		before := paid.Load()
		s.all[0].until(func() bool { return paid.Load() >= before+4*payers }, "the payments go on")
		least := paid.Load()
		s.stop(true)
		require.EqualValues(t, len(c.ids)*cofferGold, number(t, s.db, allGold))
		require.GreaterOrEqual(t, number(t, s.db, allPayments), least)
		if shards > 0 {
			s.start(shards)
		}
	}
}

// A locked row delays neither other rows nor the end of the cluster. Its change is saved with the shard, and written after the start.
func TestClusterStopsWithALockedRow(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newSite(t, testpg.URL(t), 2).start(1)
	c := newCashier(t, s.joinFile(), []do.Partition{1, 1, 1, 1})
	c.pays(t, 0, 1, true)
	conn := sqlSession(t, s.db, "BEGIN", `SELECT FROM "Coffer" WHERE "Count" = 1 FOR UPDATE`)
	c.paysUnwritten(t)
	c.pays(t, 2, 3, true)
	for _, d := range s.all {
		d.signal(syscall.SIGTERM)
	}
	for _, d := range s.all {
		d.succeeds()
	}
	require.EqualValues(t, 2, number(t, s.db, allPayments))
	require.NoError(t, conn.Close(t.Context()))
	s.start(2).all[0].until(func() bool { return number(t, s.db, allPayments) == 3 }, "the row is written")
	require.EqualValues(t, len(c.ids)*cofferGold, number(t, s.db, allGold))
}

// The backup of a stopped cluster is restored under the running one. Its saved shard is out of date, and must not be loaded again.
func TestBackupIsRestoredUnderARunningCluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newSite(t, testpg.URL(t), 2).start(1)
	c := newCashier(t, s.joinFile(), []do.Partition{1, 2})
	pay := func() (count int64) {
		s.all[1].until(func() bool {
			var err error
			count, err = c.pay(t.Context(), 0, 1, true)
			return err == nil
		}, "a payment")
		return count
	}
	pay()
	s.stop(true)
	dump := filepath.Join(t.TempDir(), "otpd.dump")
	pgProgram(t, "pg_dump", "--format=custom", "--file="+dump, s.db)
	s.start(1)
	pay()
	pgProgram(t, "pg_restore", "--no-owner", "--clean", "--single-transaction", "--dbname="+s.db, dump)
	third := serve(t, t.TempDir(), clustered(s.db, "--shards=1")...)
	require.Len(t, third.status().Daemons, 3)
	before := pay()
	require.GreaterOrEqual(t, before, int64(3))
	s.all[0].kill()
	require.Greater(t, pay(), before)
	require.Greater(t, number(t, s.db, allPayments), before)
	require.NotContains(t, s.all[1].errs.String()+third.errs.String(), "world restored")
}

// A daemon that is stopped while it loads the world saves it again.
func TestStartIsInterrupted(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newSite(t, testpg.URL(t), 1).start(3)
	start(t, nil, hello(t), "ai", s.joinFile())
	s.rings(1)
	s.stop(true)
	d := launch(t, s.data[0], clustered(s.db, "--shards=3")...)
	d.says("world restored")
	d.signal(syscall.SIGTERM).succeeds()
	s.start(3).rings(2)
}

func TestClusterBehindPgBouncer(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newSite(t, testpg.Pooled(t, testpg.URL(t)), 3).start(3)
	start(t, nil, hello(t), "ai", s.joinFile())
	s.rings(1)
	s.stop(true)
	s.start(1).rings(2)
	protected(s.all...)
	s.all[0].kill()
	ringsAt(s.all[1:], 3)
}

// What a daemon cannot write before it stops is written by the next one. If it cannot keep it, it says so by its exit status.
func TestSingleDaemonStopsWithoutItsDatabase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for world, payments := range map[string]int64{"end": 2, "never": 1} {
		t.Run(world, func(t *testing.T) {
			t.Parallel()
			pg, data := newDatabase(t), t.TempDir()
			s := serve(t, data, "--db="+pg.URL(), "--world="+world)
			c := newCashier(t, s.join, []do.Partition{1, 1})
			c.pays(t, 0, 1, true)
			require.NoError(t, pg.Kill())
			c.paysUnwritten(t)
			s.says("database: away")
			if s.signal(syscall.SIGTERM); world == "end" {
				s.succeeds()
			} else {
				require.Equal(t, 1, s.wait())
				s.says("the last changes of 2 stored objects are lost")
			}
			require.NoError(t, pg.Restart(t.Context()))
			serve(t, data, "--db="+pg.URL()).until(func() bool { return number(t, pg.URL(), allPayments) == payments }, "the rows are written")
			require.EqualValues(t, 2*cofferGold, number(t, pg.URL(), allGold))
		})
	}
}

// One batch takes longer than its time limit, however often it is tried.
func TestSlowBatchIsWritten(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const coffers = 100
	db := testpg.URL(t)
	c := newCashier(t, serve(t, t.TempDir(), "--db="+db).join, slices.Repeat([]do.Partition{1}, coffers))
	for i := 0; i < coffers; i += 2 {
		c.pays(t, i, i+1, true)
	}
	sqlSession(t, db, "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.045); RETURN NEW; END $$",
		`CREATE TRIGGER slow BEFORE UPDATE ON "Coffer" FOR EACH ROW EXECUTE FUNCTION slow()`)
	require.NoError(t, c.r.Do(func(context.Context) error {
		for _, id := range c.ids {
			ai.Find[Coffer](c.r, id).Count = 7
		}
		return nil
	}))
	require.Eventually(t, func() bool { return number(t, db, allPayments) == 7*coffers }, patience, 100*time.Millisecond)
	c.pays(t, 0, 1, true)
}
