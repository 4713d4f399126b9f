package sqldb

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// Writes of the same transaction would otherwise be planned without sorts and scans, and keep those plans.
func TestQueryLeavesTheSettingsOfPostgresAsTheyWere(t *testing.T) {
	b := opened(t, newPostgres(t))
	const settings = "SELECT name, setting FROM pg_settings WHERE category LIKE 'Query Tuning%' ORDER BY name"

	require.NoError(t, b.engine.transact(t.Context(), reading, func(tx transaction) error {
		before, err := tx.query(t.Context(), statement{sql: settings})
		require.NoError(t, err)

		during, err := planner{d: b.d}.ask(t.Context(), tx, statement{sql: settings})
		require.NoError(t, err)
		for _, name := range []string{"enable_seqscan", "enable_bitmapscan", "enable_sort", "jit"} {
			require.Contains(t, during, sqlRow{name, "off"})
		}

		after, err := tx.query(t.Context(), statement{sql: settings})
		require.Equal(t, before, after)
		return err
	}))
}

// The first rows are older than the field Seat, so queries of that field see the table through a view.
func TestIndexesServeBesideANocaseFieldAndOldRows(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		s := declared(t, "Hero", "Name db,unique,nocase string", "Gold db,index int32", "Seat required,db,unique int32")
		b := opened(t, address)
		_, err := b.SetSchema(t.Context(), 0, s)
		require.NoError(t, err)
		insertHeroes(t, address, 3000, `"Name", "otpd_nocase_Name", "Gold", "Seat"`,
			"'N' || i, 'n' || i, i, CASE WHEN i > 100 THEN i END")

		hero := s.Class("Hero")
		is := func(field string, how wire.Comparison, value []byte) database.Condition {
			return database.Condition{Field: hero.FieldByName(field).Number, Is: how, Value: value}
		}
		name := is("Name", wire.Equal, fields.AppendString(nil, "N77"))
		gold := is("Gold", wire.Equal, fields.AppendInt(nil, 77))
		seat := is("Seat", wire.Equal, fields.AppendInt(nil, 0))

		for i, where := range [][]database.Condition{{name}, {seat, name}, {seat, gold}} {
			r, took := effortOf(t, b, s, database.Op{Kind: database.OpSelect, Class: hero, Where: where})
			require.NoError(t, r.Err)
			require.Len(t, r.Rows, 1, i)
			require.Equal(t, heroID(77), r.Rows[0].ID, i)
			require.Less(t, took.rows, 50, i)
		}
	})
}

// Three heroes lead. All others have one level, and a walk down the index begins with those of the other guild.
func TestPageAmongEqualsBeginsAtTheirRightEnd(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b, s := opened(t, address), declared(t, "Hero", "Level db,index int32", "Guild db,index int32")
		_, err := b.SetSchema(t.Context(), 0, s)
		require.NoError(t, err)
		insertHeroes(t, address, 6000, `"Level", "Guild"`, "CASE WHEN i <= 3 THEN 9 ELSE 5 END, i / 3000")

		hero := s.Class("Hero")
		r, took := effortOf(t, b, s, database.Op{
			Kind: database.OpFind, Class: hero, Field: hero.FieldByName("Guild").Number, Value: []byte{0}, Limit: 5,
			Order: &database.Order{Field: hero.FieldByName("Level").Number, Desc: true},
		})
		require.NoError(t, r.Err)
		require.Equal(t, []int{1, 2, 3, 4, 5}, numbersOf(question{kind: database.OpFind}, r))
		require.Less(t, took.rows, 1500)
	})
}

// Reading most of a table by an index costs several times as much as scanning it.
func TestLongRangesAreLeftForAScan(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		l := newLeague(t, address, 3000, false)
		l.insert(t, 1, l.size)

		var queries []statement
		l.backend.engine = watched{l.backend.engine, &queries}
		q := question{kind: database.OpCount, where: parseTests("Rating >= 100, Season = 1")}
		want, _ := l.answer(q)
		require.Equal(t, want, numbersOf(q, done(t, l.backend, l.schema, l.op(t, q))[0]))
		require.NotContains(t, fmt.Sprint(queries), "otpd_window")
	})
}

// Databases keep times to the microsecond, and so a bound is rounded before it is compared with another one.
func TestBoundsWithinOneMicrosecondAreTheSame(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b, s := opened(t, address), declared(t, "Hero", "Born db,index time")
		_, err := b.SetSchema(t.Context(), 0, s)
		require.NoError(t, err)

		hero := s.Class("Hero")
		born := hero.FieldByName("Born").Number
		values := fields.MapOf(fields.Pair{Number: born, Value: fields.AppendInt(nil, 5000)})
		done(t, b, s, database.Op{Kind: database.OpCreate, ID: do.NewID(1, 0, 1), Class: hero, Fields: values})

		where := []database.Condition{
			{Field: born, Is: wire.GreaterOrEqual, Value: fields.AppendInt(nil, 5700)},
			{Field: born, Is: wire.LessOrEqual, Value: fields.AppendInt(nil, 5200)},
		}
		counted := done(t, b, s, database.Op{Kind: database.OpCount, Class: hero, Where: where})[0]
		require.EqualValues(t, 1, counted.Count)
	})
}

// PostgreSQL ends a statement after half of the time that its batch has.
func TestSlowStatementOfPostgresFailsAlone(t *testing.T) {
	tier.Integration(t)
	address := newPostgres(t)
	b, s := opened(t, address), declared(t, "Hero", "Gold db,index int32")
	_, err := b.SetSchema(t.Context(), 0, s)
	require.NoError(t, err)

	insertHeroes(t, address, 3, `"Gold"`, "i")
	raw(t, address, `ALTER TABLE "Hero" RENAME TO heroes`,
		`CREATE VIEW "Hero" AS SELECT * FROM heroes WHERE "Gold" < 3 OR pg_sleep(600) IS NULL`)

	hero := s.Class("Hero")
	upTo := func(gold int64) database.Op {
		order := &database.Order{Field: hero.FieldByName("Gold").Number}
		where := []database.Condition{{Field: order.Field, Is: wire.LessOrEqual, Value: fields.AppendInt(nil, gold)}}
		return database.Op{Kind: database.OpSelect, Class: hero, Where: where, Order: order}
	}

	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	results, err := b.Do(ctx, s, []database.Op{upTo(1), upTo(3), upTo(2)})
	require.NoError(t, err)
	require.Len(t, results[0].Rows, 1)
	require.ErrorIs(t, results[1].Err, database.ErrFailed)
	require.Len(t, results[2].Rows, 2)
}
