package sqldb

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// What a PostgreSQL shares among its users: connections, locks, transaction ids.

// crowd has several users of one backend write, read and trade at once, each with objects of its own.
func crowd(t *testing.T, b *Backend, s *do.Schema, epoch uint32) {
	t.Helper()
	class := s.Class("Thing")
	set := func(id do.ID, n int64) database.Op {
		return database.Op{Kind: database.OpSet, ID: id, Epoch: epoch, Fields: thingA(s, n)}
	}
	together(t, func(ctx context.Context, user int) error {
		var ids []do.ID
		for n := range uint64(6) {
			ids = append(ids, do.NewID(1, 5, uint64(user)<<8|n))
		}
		var ops []database.Op
		for _, id := range ids {
			ops = append(ops, database.Op{Kind: database.OpCreate, ID: id, Class: class, Epoch: epoch})
		}
		for n := range int64(20) {
			rs, err := b.Do(ctx, s, ops)
			if err != nil {
				return err
			}
			for i := range rs {
				if rs[i].Err != nil {
					return rs[i].Err
				}
			}
			trade := database.Op{Kind: database.OpTransact, ID: do.NewID(1, 6, uint64(user)<<8|uint64(n)), Parts: []database.Op{set(ids[0], n), set(ids[1], n)}}
			ops = []database.Op{trade, set(ids[2], n), set(ids[3], n), {Kind: database.OpGroup, Parts: []database.Op{set(ids[4], n), set(ids[5], n)}}}
		}
		for _, id := range ids {
			rs, err := b.Do(ctx, s, []database.Op{{Kind: database.OpGet, ID: id, All: true}})
			if err != nil {
				return err
			}
			if fmt.Sprint(rs[0].Fields) != fmt.Sprint(thingA(s, 18)) {
				return fmt.Errorf("%s has %v", id, rs[0].Fields)
			}
		}
		return nil
	})
}

// Behind a pooler that gives each transaction another connection everything works, without a setting.
func TestPgBouncerInTransactionMode(t *testing.T) {
	s := newStored(t, testpg.Pooled(t, newPostgres(t)), "int32")
	crowd(t, s.b, s.schema, 0)
	raw(t, s.address, `ALTER TABLE "Thing" ALTER COLUMN "A" TYPE bigint`)
	crowdAgain := opened(t, s.address)
	s.takes(9)
	require.NoError(t, crowdAgain.Probe(t.Context()))
}

// If another way to run statements was chosen, the error says what is wrong with it.
func TestPgBouncerWithStatementsOfOtherTransactions(t *testing.T) {
	address := newPostgres(t)
	s := newStored(t, address, "int32")
	b := opened(t, testpg.Pooled(t, address)+"&"+execMode+"=cache_statement")
	var mu sync.Mutex
	var first error
	together(t, func(ctx context.Context, _ int) error {
		for range 50 {
			_, err := b.Do(ctx, s.schema, []database.Op{s.get(), s.set(7)})
			mu.Lock()
			first = cmp.Or(first, err)
			mu.Unlock()
		}
		return nil
	})
	require.ErrorContains(t, first, "default_query_exec_mode=cache_describe")
	require.ErrorContains(t, first, "PgBouncer")
	require.NotErrorIs(t, first, database.ErrSchema)
}

// Batches that are fenced by the epochs of the same partitions cost no MultiXactIds, of which a server has only so many
// before it must vacuum all tables.
func TestBatchesMakeNoMultiXacts(t *testing.T) {
	s := newStored(t, newPostgres(t), "int32")
	epoch, err := s.b.RaiseEpoch(t.Context(), []do.Partition{0, 1, 2})
	require.NoError(t, err)
	used := func() int { return count(t, s.address, "SELECT mxid_age('1')") }
	before := used()
	crowd(t, s.b, s.schema, epoch)
	require.Equal(t, before, used())
}

// A daemon that stops in the midst of a transaction, as when its machine is suspended, keeps nobody from taking its
// partitions over for long, and then cannot end what it had begun.
func TestStoppedDaemonLetsGoOfItsPartitions(t *testing.T) {
	s := newStored(t, newPostgres(t), "int32")
	epoch, err := s.b.RaiseEpoch(t.Context(), []do.Partition{1})
	require.NoError(t, err)
	begun, raised, ended := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		var once sync.Once
		ended <- s.b.engine.transact(context.Background(), writing, func(tx transaction) error {
			op := s.set(8)
			op.Epoch = epoch
			work := &batch{d: s.b.d, tables: &s.b.tables, schema: s.schema, ops: []database.Op{op}}
			if err := work.run(context.Background(), tx, work.runTogether); err != nil {
				return err
			}
			once.Do(func() { close(begun) })
			<-raised
			return work.results[0].Err
		})
	}()
	<-begun
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second) // what a daemon takes for its start
	defer cancel()
	next, err := opened(t, s.address).RaiseEpoch(ctx, []do.Partition{1})
	close(raised)
	require.NoError(t, err)
	require.Greater(t, next, epoch)
	require.ErrorIs(t, <-ended, database.ErrUnavailable)
	s.has(7)
}

// A server that is about to run out of transaction ids can be read and takes no writes, until somebody has vacuumed. It
// says so with the code of a value that is too large.
func TestNoTransactionIDsLeft(t *testing.T) {
	tier.Long(t)
	server := testpg.Own(t)
	s := newStored(t, server.URL(), "int32")
	// The server's own vacuum would help itself. It finds a table that it cannot have: a prepared transaction keeps the lock over restarts.
	raw(t, s.address, "ALTER SYSTEM SET max_prepared_transactions = 1")
	require.NoError(t, server.Kill())
	require.NoError(t, server.Restart(t.Context()))
	conn, err := pgx.Connect(t.Context(), s.address)
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), `BEGIN; LOCK TABLE "Thing" IN SHARE UPDATE EXCLUSIVE MODE; PREPARE TRANSACTION 'holds'`)
	require.NoError(t, err)
	require.NoError(t, conn.Close(t.Context()))
	raw(t, s.address, "CHECKPOINT")
	require.NoError(t, server.Kill())
	// In the last three million before the ids wrap around, at the start of a segment of their log.
	require.NoError(t, server.ResetXID(t.Context(), 2047<<20))
	require.NoError(t, server.Restart(t.Context()))
	require.Eventually(t, func() bool { // the connections of before are found to be gone
		_, err := s.b.Schema(t.Context())
		return err == nil
	}, time.Minute, 5*time.Millisecond)
	s.takesNone(wire.CodeReadOnly, "wraparound")
	s.has(7)
	_, err = s.b.RaiseEpoch(t.Context(), []do.Partition{1})
	require.ErrorIs(t, err, database.ErrReadOnly)
	require.NotErrorIs(t, err, database.ErrValue)
}
