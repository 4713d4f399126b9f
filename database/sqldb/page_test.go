package sqldb

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
)

// watched is an engine that keeps the queries of its transactions.
type watched struct {
	engine
	queries *[]statement
}

type watchedTx struct {
	transaction
	queries *[]statement
}

func (w watched) transact(ctx context.Context, mode mode, f func(transaction) error) error {
	return w.engine.transact(ctx, mode, func(tx transaction) error { return f(watchedTx{tx, w.queries}) })
}

func (w watchedTx) query(ctx context.Context, s statement) ([]sqlRow, error) {
	*w.queries = append(*w.queries, s)
	return w.transaction.query(ctx, s)
}

// Of 25,000 players, half have the top level and half the lowest. A page of ten reads little, wherever it begins among them.
func TestPageAmongEqualsReadsFewRows(t *testing.T) {
	tier.Integration(t)
	both(t, func(t *testing.T, address string) {
		b, s := opened(t, address), declared(t, "Hero", "Level db,index int32", "Guild db,index int32", "Gold db int32")
		_, err := b.SetSchema(t.Context(), 0, s)
		require.NoError(t, err)
		insertHeroes(t, address, 25000, `"Level", "Guild", "Gold"`, "CASE WHEN i > 12500 THEN 60 ELSE 1 END, CASE WHEN i % 2 = 0 THEN 0 ELSE i % 1000 END, i")
		class := s.Class("Hero")
		level, guild := class.FieldByName("Level").Number, class.FieldByName("Guild").Number
		hero := func(i int) do.ID { return do.ID{14: byte(i >> 8), 15: byte(i)} }

		for _, c := range []struct {
			name         string
			desc         bool
			guild        int // -1: all
			level, after int // of the last row of the page before; 0: none
			first, last  int
		}{
			{"the worst", false, -1, 0, 0, 1, 10},
			{"the best", true, -1, 0, 0, 12501, 12510},
			{"a late page, ascending", false, -1, 1, 12000, 12001, 12010},
			{"a late page, descending", true, -1, 60, 24000, 24001, 24010},
			{"a page across two values", true, -1, 60, 24995, 24996, 5},
			{"the worst of a large guild", false, 0, 0, 0, 2, 20},
			{"the best of a large guild", true, 0, 0, 0, 12502, 12520},
			{"a late page of a large guild", true, 0, 60, 24990, 24992, 10},
			{"the best of a small guild", true, 7, 0, 0, 13007, 22007},
		} {
			op := database.Op{Kind: database.OpList, Class: class, Limit: 10, All: true, Order: &database.Order{Field: level, Desc: c.desc}}
			if c.guild >= 0 {
				op.Kind, op.Field, op.Value = database.OpFind, guild, fields.AppendInt(nil, int64(c.guild))
			}
			if c.after > 0 {
				op.Order.Value, op.After = fields.AppendInt(nil, int64(c.level)), hero(c.after)
			}
			result, n := readsOf(t, b, s, op)
			page := result.Rows
			require.Len(t, page, 10, c.name)
			require.Equal(t, []do.ID{hero(c.first), hero(c.last)}, []do.ID{page[0].ID, page[9].ID}, c.name)

			t.Log(c.name, "reads", n)
			require.Positive(t, n)
			assert.Less(t, n, 150, c.name)
		}

		// A large guild with nobody among the best: every attempt from the top is in vain.
		raw(t, address, `UPDATE "Hero" SET "Guild" = 5000 WHERE "Gold" > 500 AND "Gold" <= 1500`)
		page := done(t, b, s, database.Op{
			Kind: database.OpFind, Class: class, Field: guild, Value: fields.AppendInt(nil, 5000), Limit: 10, Order: &database.Order{Field: level, Desc: true},
		})[0].Rows
		require.Len(t, page, 10)
		require.Equal(t, []do.ID{hero(501), hero(510)}, []do.ID{page[0].ID, page[9].ID})
	})
}
