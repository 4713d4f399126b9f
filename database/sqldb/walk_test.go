package sqldb

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// The XP grow with the level and with the place in the table, which tempts a planner to walk their own index. Half of the heroes of each level
// have the same XP.
func TestPageByTwoFieldsReadsFewRows(t *testing.T) {
	tier.Integration(t)
	both(t, func(t *testing.T, address string) { pagesByTwoFields(t, address, 20000) })
}

func TestPageByTwoFieldsReadsFewRowsOfMany(t *testing.T) {
	tier.Long(t)
	both(t, func(t *testing.T, address string) { pagesByTwoFields(t, address, 200000) })
}

func pagesByTwoFields(t *testing.T, address string, rows int) {
	plain := declared(t, "Hero", "Level required,db,index int32", "XP required,db,index int32")
	indexed := evolve.Declaration(plain.Class("Hero"))
	indexed.Fields[0].Indexes.ThenBy = []string{"XP"}
	s, err := evolve.NewSchema([]decl.Class{indexed}, nil)
	require.NoError(t, err)
	b := opened(t, address)
	_, err = b.SetSchema(t.Context(), 0, s)
	require.NoError(t, err)
	each := rows / 4
	insertHeroes(t, address, rows, `"Level", "XP"`, fmt.Sprintf("(i - 1) / %[1]d, CASE WHEN (i - 1) %% %[1]d < %[1]d / 2 THEN i ELSE ((i - 1) / %[1]d + 1) * %[1]d END", each))
	hero := s.Class("Hero")
	level, xp := hero.FieldByName("Level"), hero.FieldByName("XP")
	for n := range 24 {
		op := database.Op{Kind: database.OpSelect, Class: hero, Limit: 10, All: true, Backward: n&1 != 0}
		second := &database.Order{Field: xp.Number, Desc: n&2 != 0}
		if op.Order = second; n&4 == 0 && n >= 16 {
			op.Where = []database.Condition{{Field: level.Number, Is: wire.Equal, Value: []byte{1}}}
		} else if n >= 16 {
			op.Kind, op.Field, op.Value = database.OpFind, level.Number, []byte{2}
		} else {
			op.Order = &database.Order{Field: level.Number, Desc: n&4 != 0, Then: second}
		}
		if n&8 != 0 { // in the middle of equal values
			op.After = heroID(each * 7 / 4)
			row := done(t, b, s, database.Op{Kind: database.OpGet, ID: op.After, Class: hero, All: true})[0].Fields
			op.Order.Value, _ = row.Get(level.Number)
			second.Value, _ = row.Get(xp.Number)
		}
		r, read := readsOf(t, b, s, op)
		require.Len(t, r.Rows, 10, n)
		t.Log(n, "reads", read)
		assert.Less(t, read, 150, n)
	}
}
