package sqldb

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
)

// SQLite's journal does not grow without end while somebody always reads, and readers miss nothing by that.
func TestJournalOfSQLiteIsBounded(t *testing.T) {
	tier.Long(t)
	const size, writes = 200_000, 400
	file := filepath.Join(t.TempDir(), "otpd.db")
	s := newStored(t, "sqlite:"+file, "bytes")
	ctx, stop := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	errs := make(chan error, sqliteReaders)
	for n := range sqliteReaders {
		readers.Go(func() {
			for ctx.Err() == nil {
				err := s.b.engine.transact(context.Background(), reading, func(tx transaction) error {
					_, err := tx.query(context.Background(), statement{sql: `SELECT count(*) FROM "Thing"`})
					time.Sleep(time.Duration(10+7*n) * time.Millisecond) // out of step, so that there is always one that reads
					return err
				})
				if err != nil {
					errs <- err
					return
				}
			}
		})
	}
	largest := int64(0)
	number := s.schema.Class("Thing").FieldByName("A").Number
	for n := range writes {
		value := bytes.Repeat([]byte{byte(n)}, size) // pages that stay as they are would not be written
		done(t, s.b, s.schema, database.Op{
			Kind: database.OpSet, ID: s.id, Fields: fields.MapOf(fields.Pair{Number: number, Value: fields.AppendBin(nil, value)}),
		})
		info, err := os.Stat(file + "-wal")
		require.NoError(t, err)
		largest = max(largest, info.Size())
	}
	stop()
	readers.Wait()
	require.Empty(t, errs)
	require.Less(t, largest, int64(journalLimit+10*size), "of %d bytes that were written", size*writes)
}

func TestWriterGetsConnectionsAheadOfWaitingReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const readTime = 50 * time.Millisecond
		s := &sqliteEngine{readers: make(chan *sqliteConn, sqliteReaders)}
		for range sqliteReaders {
			s.release(new(sqliteConn))
		}

		var reads sync.WaitGroup
		defer reads.Wait()
		for range 10 * sqliteReaders {
			reads.Go(func() {
				c := <-s.readers
				time.Sleep(readTime)
				s.release(c)
			})
		}
		synctest.Wait()

		taken := s.takeReaders(2 * readTime)
		s.release(taken...)
		require.Len(t, taken, sqliteReaders)
	})
}
