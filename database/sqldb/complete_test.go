package sqldb

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// insertHeroes adds rows with the ids 1 to n. values are those of the columns, in terms of that number i.
func insertHeroes(t *testing.T, address string, n int, columns, values string) {
	t.Helper()
	const rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) " +
		`INSERT INTO "Hero" (otpd_id, otpd_version, otpd_created, otpd_updated, %s) SELECT %s, 1, %[4]s, %[4]s, %s FROM n`
	if strings.HasPrefix(address, "sqlite:") {
		raw(t, address, fmt.Sprintf(rows, n, columns, "printf('00000000-0000-0000-0000-%012x', i)", "''", values))
	} else {
		raw(t, address, fmt.Sprintf(rows, n, columns, "lpad(to_hex(i), 32, '0')::uuid", "now()", values), `ANALYZE "Hero"`)
	}
}

func heroID(i int) do.ID { return do.ID{13: byte(i >> 16), 14: byte(i >> 8), 15: byte(i)} }

func toDo(t *testing.T, b *Backend, s *do.Schema) string {
	t.Helper()
	plan, err := b.Plan(t.Context(), s)
	require.NoError(t, err)
	require.Empty(t, plan.Destructive)
	return strings.Join(plan.Additive, "\n")
}

const largeTable = smallTable + 500

func TestOldRowsOfALargeTableAreFilledLater(t *testing.T) {
	tier.Integration(t)
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		_, err := b.SetSchema(t.Context(), 0, declared(t, "Hero", "Gold db int32"))
		require.NoError(t, err)
		insertHeroes(t, address, largeTable, `"Gold"`, "i")
		s := declared(t, "Hero", "Gold db int32", "Rating required,db,index int32")
		_, err = b.BeginSchema(t.Context(), 1, s)
		require.NoError(t, err)

		hero := s.Class("Hero")
		best := database.Op{Kind: database.OpSelect, Class: hero, Limit: 10, Order: &database.Order{Field: hero.FieldByName("Rating").Number, Desc: true}}
		rank := best
		rank.Kind, rank.ID = database.OpRank, heroID(largeTable)
		require.Contains(t, toDo(t, b, s), `UPDATE "Hero" SET "Rating" = `)
		require.EqualValues(t, largeTable, done(t, b, s, rank)[0].Count, "queries are right meanwhile")

		require.NoError(t, b.Complete(t.Context()))
		require.Empty(t, toDo(t, b, s))
		require.EqualValues(t, largeTable, done(t, b, s, rank)[0].Count)
		r, n := readsOf(t, b, s, best)
		require.Len(t, r.Rows, 10)
		require.Less(t, n, 150)

		raw(t, address, `UPDATE "Hero" SET "Rating" = NULL WHERE "Gold" IN (1, 1000, 1001, 10500)`) // as the release before has left them
		require.EqualValues(t, largeTable, done(t, b, s, rank)[0].Count)
		require.NotEmpty(t, toDo(t, b, s))
		_, err = b.SetSchema(t.Context(), 2, s)
		require.NoError(t, err)
		require.Empty(t, toDo(t, b, s))
	})
}

func TestIndexesInTheOrderOfALocaleAreReplaced(t *testing.T) {
	address := newPostgres(t)
	b, s := opened(t, address), declared(t, "Hero", "Name db,unique string", "Guild db,index string")
	_, err := b.SetSchema(t.Context(), 0, s)
	require.NoError(t, err)
	raw(t, address, `DROP INDEX "otpd_order_Hero_Name", "otpd_order_Hero_Guild"`, `CREATE INDEX "otpd_index_Hero_Guild" ON "Hero" ("Guild", otpd_id)`)
	const text = "CASE WHEN i % 2 = 0 THEN 'An' ELSE 'an' END || i"
	insertHeroes(t, address, largeTable, `"Name", "Guild"`, text+", "+text)
	require.Equal(t, `CREATE INDEX CONCURRENTLY "otpd_order_Hero_Name" ON "Hero" ("Name" COLLATE "C", otpd_id)
CREATE INDEX CONCURRENTLY "otpd_order_Hero_Guild" ON "Hero" ("Guild" COLLATE "C", otpd_id)
DROP INDEX CONCURRENTLY IF EXISTS "otpd_index_Hero_Guild"`, toDo(t, b, s))

	hero := s.Class("Hero")
	check := func() (most int) {
		for _, f := range hero.Fields() {
			where := []database.Condition{{Field: f.Number, Is: wire.Prefix, Value: fields.AppendString(nil, "an10")}}
			order := &database.Order{Field: f.Number}
			op := database.Op{Kind: database.OpSelect, Class: hero, Limit: 2, Where: where, Order: order}
			r, n := readsOf(t, b, s, op)
			require.Equal(t, []do.ID{heroID(10001), heroID(10003)}, []do.ID{r.Rows[0].ID, r.Rows[1].ID})
			most = max(most, n)
		}
		taken := fields.MapOf(fields.Pair{Number: hero.FieldByName("Name").Number, Value: fields.AppendString(nil, "An2")})
		results, err := b.Do(t.Context(), s, []database.Op{{Kind: database.OpCreate, ID: do.NewID(1, 1, 1), Class: hero, Fields: taken}})
		require.NoError(t, err)
		require.ErrorIs(t, results[0].Err, database.ErrUnique)
		return most
	}
	require.Greater(t, check(), smallTable)
	require.NoError(t, b.Complete(t.Context()))
	require.Empty(t, toDo(t, b, s))
	require.Less(t, check(), 10)
}

// A transaction that stays open keeps a build from ending.
func TestBuildOfAnIndexHoldsUpNoWriteAndSurvivesFailure(t *testing.T) {
	address := newPostgres(t)
	b := opened(t, address)
	_, err := b.SetSchema(t.Context(), 0, declared(t, "Hero", "Gold db int32"))
	require.NoError(t, err)
	insertHeroes(t, address, largeTable, `"Gold"`, "i")
	tx, conn := begin(t, address)
	defer conn.Close(t.Context())
	_, err = tx.Exec(t.Context(), `UPDATE "Hero" SET "Gold" = 0 WHERE "Gold" = 1`)
	require.NoError(t, err)

	s := declared(t, "Hero", "Gold db,index int32")
	_, err = b.BeginSchema(t.Context(), 1, s)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error)
	go func() { ended <- b.Complete(ctx) }()
	const invalid = "SELECT count(*) FROM pg_index WHERE NOT indisvalid"
	require.Eventually(t, func() bool { return count(t, address, invalid) == 1 }, time.Minute, 10*time.Millisecond)
	gold := fields.MapOf(fields.Pair{Number: s.Class("Hero").FieldByName("Gold").Number, Value: fields.AppendInt(nil, 7)})
	done(t, b, s, database.Op{Kind: database.OpSet, ID: heroID(2), Class: s.Class("Hero"), Fields: gold})

	cancel()
	require.Error(t, <-ended)
	require.Eventually(t, func() bool {
		building, err := b.building(t.Context())
		return err == nil && !building
	}, time.Minute, 10*time.Millisecond)
	require.NoError(t, tx.Commit(t.Context()))
	require.Equal(t, 1, count(t, address, invalid))
	require.Contains(t, toDo(t, b, s), "CREATE INDEX CONCURRENTLY")
	require.NoError(t, b.Complete(t.Context()))
	require.Empty(t, toDo(t, b, s))
	require.Zero(t, count(t, address, invalid))
}

// After an upgrade, the daemon completes the tables while an AI offers a newer schema. Both miss the same index.
func TestNewSchemaMeetsTheBuildOfAnIndex(t *testing.T) {
	address := newPostgres(t)
	b := opened(t, address)
	schema := func(chest ...string) *do.Schema {
		classes := []decl.Class{declaredClass(t, "Chest", chest...), declaredClass(t, "Hero", "Gold db,index int32")}
		s, err := evolve.NewSchema(classes, nil)
		require.NoError(t, err)
		return s
	}
	_, err := b.SetSchema(t.Context(), 0, schema("Gold db int32"))
	require.NoError(t, err)
	raw(t, address, `DROP INDEX "otpd_index_Hero_Gold"`)

	waiting := func(n int) func() bool {
		const query = `SELECT count(*) FROM pg_stat_activity
			WHERE wait_event_type = 'Lock' AND datname = current_database()`
		return func() bool { return count(t, address, query) == n }
	}

	// A lock on another table stops the new schema after it has planned the index.
	tx, conn := begin(t, address)
	defer conn.Close(t.Context())
	_, err = tx.Exec(t.Context(), `LOCK TABLE "Chest" IN ACCESS SHARE MODE`)
	require.NoError(t, err)

	s, ended := schema("Gold db int32", "Gems db int32"), make(chan error, 2)
	go func() {
		_, err := b.BeginSchema(t.Context(), 1, s)
		ended <- err
	}()
	require.Eventually(t, waiting(1), time.Minute, 5*time.Millisecond)
	go func() { ended <- b.Complete(t.Context()) }()
	require.Eventually(t, func() bool { return waiting(2)() || len(ended) > 0 }, time.Minute, 5*time.Millisecond)
	require.NoError(t, tx.Commit(t.Context()))

	require.NoError(t, <-ended)
	require.NoError(t, <-ended)
	require.Empty(t, toDo(t, b, s))
}
