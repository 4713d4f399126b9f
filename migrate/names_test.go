package migrate_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/migrate"
)

// Nothing tells whether a step was written before its name went to another field, or afterwards.
func TestANameOfTwoFieldsIsRefused(t *testing.T) {
	type Hero struct {
		do.Object
		Coins int64 `do:"required,db,was=Gold"`
		Gold  int64 `do:"required,db"`
	}
	run := func(stored string, f func(*migrate.Row) error) (fields.Map, error) {
		old, err := do.ParseSchema([]byte("dclass Hero { int64 " + stored + " required db; };"))
		require.NoError(t, err)
		r := do.NewRegistry()
		require.NoError(t, errors.Join(r.Class(Hero{}), migrate.Register(r, step(1, f))))
		change, err := migration.New(old, r.Schema(), migration.Options{Steps: migration.StepsOf(r)})
		require.NoError(t, err)
		k := change.Class(old.Class("Hero"))
		values, _, err := k.Row(ann, 1, [][]byte{fields.AppendInt(nil, 7)}, new(string))
		var pairs []fields.Pair
		for i, value := range values {
			if value != nil {
				pairs = append(pairs, fields.Pair{Number: k.Targets[i].Field.Number, Value: value})
			}
		}
		return fields.MapOf(pairs...), err
	}
	for _, f := range []func(*migrate.Row) error{
		func(row *migrate.Row) error { return row.Get("Gold", new(int64)) },
		func(row *migrate.Row) error { return row.Set("Gold", 1) },
		func(row *migrate.Row) error { row.Has("Gold"); return nil },
		func(row *migrate.Row) error { row.Delete("Gold"); return nil },
	} {
		for _, stored := range []string{"Gold", "Other"} { // a skipped release may have added the first Gold
			_, err := run(stored, f)
			require.ErrorContains(t, err, `"new.Gold"`)
		}
	}
	values, err := run("Gold", func(row *migrate.Row) error {
		var coins int64
		return errors.Join(row.Get("Coins", &coins), row.Set("new.Gold", coins+1))
	})
	require.NoError(t, err)
	var got [][]byte
	for it := values.Iter(); it.Next(); {
		got = append(got, it.Value())
	}
	require.Equal(t, [][]byte{fields.AppendInt(nil, 7), fields.AppendInt(nil, 8)}, got)
}
