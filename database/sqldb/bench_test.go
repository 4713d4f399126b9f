package sqldb

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// BenchmarkSet writes one int64 of each of 100 objects, in batches of a size. One operation is one object.
func BenchmarkSet(b *testing.B) {
	for kind, address := range map[string]string{"sqlite": "sqlite:" + filepath.Join(b.TempDir(), "otpd.db"), "postgres": testpg.URL(b)} {
		backend, s, class := benchmarkObjects(b, address)
		for _, size := range []int{1, 100} {
			b.Run(fmt.Sprintf("%s/batch=%d", kind, size), func(b *testing.B) {
				ops := make([]database.Op, size)
				for i := range ops {
					value := fields.MapOf(fields.Pair{Number: class.FieldByName("Gold").Number, Value: fields.AppendInt(nil, int64(i))})
					ops[i] = database.Op{Kind: database.OpSet, ID: do.NewID(1, 0, uint64(i)), Class: class, Fields: value}
				}
				for done := 0; done < b.N; done += size {
					results, err := backend.Do(b.Context(), s, ops)
					require.NoError(b, err)
					for i := range ops {
						ops[i].Expect = results[i].Version // as a state server does
					}
				}
			})
		}
		require.NoError(b, backend.Close())
	}
}

func benchmarkObjects(b *testing.B, address string) (*Backend, *do.Schema, *do.Class) {
	b.Helper()
	ctx := context.Background()
	s := declared(b, "Avatar", "Gold db int64")
	backend, err := Open(ctx, address)
	require.NoError(b, err)
	_, err = backend.SetSchema(ctx, 0, s)
	require.NoError(b, err)
	for n := range uint64(100) {
		done(b, backend, s, database.Op{Kind: database.OpCreate, ID: do.NewID(1, 0, n), Class: s.Class("Avatar")})
	}
	return backend, s, s.Class("Avatar")
}

// BenchmarkBatch writes the batch of a State, in groups of two rows. One operation is one batch.
func BenchmarkBatch(b *testing.B) {
	for _, rows := range []int{64, 2560, 200_000} {
		for _, kind := range []string{"sqlite", "postgres"} {
			b.Run(fmt.Sprintf("%s/rows=%d", kind, rows), func(b *testing.B) {
				address := "sqlite:" + filepath.Join(b.TempDir(), "otpd.db")
				if kind == "postgres" {
					address = testpg.URL(b)
				}
				backend, s, class := benchmarkObjects(b, address)
				defer backend.Close()
				var creates, sets, groups []database.Op
				for n := range uint64(rows) {
					creates = append(creates, database.Op{Kind: database.OpCreate, ID: do.NewID(1, 1, n), Class: class})
					value := fields.MapOf(fields.Pair{Number: class.FieldByName("Gold").Number, Value: fields.AppendInt(nil, int64(n))})
					sets = append(sets, database.Op{Kind: database.OpSet, ID: do.NewID(1, 1, n), Class: class, Fields: value})
				}
				for some := range slices.Chunk(creates, 1000) {
					done(b, backend, s, some...)
				}
				for parts := range slices.Chunk(sets, 2) {
					groups = append(groups, database.Op{Kind: database.OpGroup, Parts: parts})
				}
				for n := uint64(0); b.Loop(); n++ {
					results, err := backend.Do(b.Context(), s, append(groups, database.Op{Kind: database.OpNumber, Expect: n, Next: n + 1}))
					require.NoError(b, err)
					require.NoError(b, results[0].Err)
				}
			})
		}
	}
}

// BenchmarkRank ranks the last of 20,000 rows, which is the worst case. One operation is one query.
func BenchmarkRank(b *testing.B) {
	for kind, address := range map[string]string{"sqlite": "sqlite:" + filepath.Join(b.TempDir(), "otpd.db"), "postgres": testpg.URL(b)} {
		s := declared(b, "Hero", "Score db,index int64")
		backend, err := Open(b.Context(), address)
		require.NoError(b, err)
		_, err = backend.SetSchema(b.Context(), 0, s)
		require.NoError(b, err)
		const rows = 20000
		class, score := s.Class("Hero"), s.Class("Hero").FieldByName("Score").Number
		var creates []database.Op
		for n := range uint64(rows) {
			value := fields.MapOf(fields.Pair{Number: score, Value: fields.AppendInt(nil, int64(n*7919%rows))})
			creates = append(creates, database.Op{Kind: database.OpCreate, ID: do.NewID(1, 0, n), Class: class, Fields: value})
		}
		for some := range slices.Chunk(creates, 1000) {
			done(b, backend, s, some...)
		}
		b.Run(kind, func(b *testing.B) {
			least := time.Hour // the mean says little on a busy machine
			for b.Loop() {
				began := time.Now()
				r := done(b, backend, s, database.Op{Kind: database.OpRank, ID: creates[0].ID, Class: class, Order: &database.Order{Field: score, Desc: true}})
				least = min(least, time.Since(began))
				require.EqualValues(b, rows, r[0].Count)
			}
			b.ReportMetric(float64(least), "least-ns/op")
		})
		require.NoError(b, backend.Close())
	}
}
