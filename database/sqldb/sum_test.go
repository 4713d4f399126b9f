package sqldb

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
)

type Hoard struct {
	do.Object
	Gold   int64            `do:"required,db,default=20"`
	Large  uint64           `do:"db"`
	Weight float32          `do:"db"`
	Items  map[string]int32 `do:"required,db"`
	Name   string           `do:"db"`
	Mood   int8             `do:"ram"`
}

type Crate struct {
	do.Object
	Gold int16 `do:"db"`
}

func hoards(t *testing.T, address string) (*Backend, *do.Schema) {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Hoard{}))
	require.NoError(t, r.Class(Crate{}))
	s := r.Schema()
	b := opened(t, address)
	_, err := b.SetSchema(t.Context(), 0, s)
	require.NoError(t, err)
	return b, s
}

func TestSum(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b, s := hoards(t, address)
		hoard, crate := s.Class("Hoard"), s.Class("Crate")
		for i, row := range []map[string]string{
			{"Gold": "4000000000", "Large": "18446744073709551615", "Weight": "16777216", "Items": `{"sword":2, "a'b.c":5}`},
			{"Gold": "-1", "Large": "18446744073709551615", "Weight": "1", "Items": `{"sword":1}`},
			{},
		} {
			var pairs []fields.Pair
			for name, text := range row {
				f := hoard.FieldByName(name)
				value, err := f.Type.ParseText(text)
				require.NoError(t, err)
				pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
			}
			done(t, b, s, database.Op{Kind: database.OpCreate, ID: do.NewID(1, 1, uint64(i)), Class: hoard, Fields: fields.MapOf(pairs...)})
		}
		raw(t, address, `UPDATE "Hoard" SET "Gold" = NULL, "Items" = NULL WHERE "Weight" IS NULL`) // as in a row that is older than these fields
		of := func(field, key string) Addend { return Addend{hoard, hoard.FieldByName(field), key} }
		sums, err := b.Sum(t.Context(), []Addend{
			of("Gold", ""),
			{Class: crate, Field: crate.FieldByName("Gold")},
			{Class: hoard},
			{Class: crate},
			of("Large", ""), of("Weight", ""), of("Items", "sword"), of("Items", "a'b.c"), of("Items", "shield"),
		})
		require.NoError(t, err)
		require.Equal(t, []float64{4000000019, 0, 3, 0, 1 << 65, 16777217, 3, 5, 0}, sums)

		for _, wrong := range []Addend{of("Name", ""), of("Mood", ""), of("Items", ""), of("Gold", "key"), of("Items", `"`)} {
			_, err := b.Sum(t.Context(), []Addend{wrong})
			require.ErrorIs(t, err, database.ErrField, "%v", wrong)
		}
	})
}

// It prints how long the count takes.
func TestSumOfAMillionRows(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	both(t, func(t *testing.T, address string) {
		b, s := hoards(t, address)
		id := "printf('00010000-0000-0000-0000-%012d', i)"
		if b.isPostgres() {
			id = "gen_random_uuid()"
		}
		raw(t, address, fmt.Sprintf(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000000)
			INSERT INTO "Hoard" (otpd_id, otpd_version, otpd_created, otpd_updated, "Gold") SELECT %s, 1, %s, %[2]s, i FROM n`, id, b.d.now()))
		began := time.Now()
		sums, err := b.Sum(t.Context(), []Addend{{Class: s.Class("Hoard"), Field: s.Class("Hoard").FieldByName("Gold")}})
		require.NoError(t, err)
		require.Equal(t, []float64{500000500000}, sums)
		t.Log(time.Since(began))
	})
}
