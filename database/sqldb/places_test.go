package sqldb

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/wire"
)

func TestRowsGetPlacesThatACopyKeeps(t *testing.T) {
	both(t, func(t *testing.T, address string) { placeWalls(t, address, 1200) })
}

func TestAHundredThousandRowsGetPlaces(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	both(t, func(t *testing.T, address string) {
		t.Parallel()
		placeWalls(t, address, 100_000)
	})
}

// placeWalls makes n walls persistent. Each odd one is below the one before, and the others are in 100 zones of a paged parent.
func placeWalls(t *testing.T, address string, n int) {
	land, id := do.WellKnown(1), func(i int) do.ID { return do.NewID(1, 5, uint64(i)) }
	at := func(i int) do.Location {
		if i%2 == 1 {
			return do.Location{Parent: id(i - 1)}
		}
		return do.Location{Parent: land, Zone: do.Zone(i % 200)}
	}
	old := declared(t, "Wall", "Chunk db,index int32")
	next, err := evolve.NewSchema([]decl.Class{
		{Name: "Wall", Traits: decl.Traits{Persistent: true}}, {Name: "Land", Traits: decl.Traits{Paged: time.Minute}},
	}, nil)
	require.NoError(t, err)
	next = evolve.WithStep(next, 1)
	steps := migration.Steps{{Number: 1, Class: "Wall", Run: func(row *migration.StepRow) error {
		var i int
		return errors.Join(row.Get("Chunk", &i), row.SetLocation(at(i)), row.MarkGenerated(at(i-i%2)))
	}}}
	whileOpen(t, address, func(b *Backend) {
		_, err := b.SetSchema(t.Context(), 0, old)
		require.NoError(t, err)
		var ops []database.Op
		for i := range n {
			chunk := fields.MapOf(fields.Pair{Number: old.Class("Wall").Fields()[0].Number, Value: fields.AppendInt(nil, int64(i))})
			if ops = append(ops, database.Op{Kind: database.OpCreate, ID: id(i), Class: old.Class("Wall"), Fields: chunk}); i == n-1 || len(ops) == 5000 {
				done(t, b, old, ops...)
				ops = nil
			}
		}
		planned, err := b.Migrate(t.Context(), &migration.Job{Schema: next, Options: migration.Options{Steps: steps}, DryRun: true})
		require.NoError(t, err)
		began := time.Now()
		result, err := b.Migrate(t.Context(), &migration.Job{Schema: next, Options: migration.Options{Steps: steps}})
		require.NoError(t, err)
		t.Logf("%d rows in %v", n, time.Since(began))
		require.Equal(t, planned.Report, result.Report)
		require.Contains(t, result.Report.Lines(), fmt.Sprintf("Wall: %d rows, %[1]d new locations", n))
	})

	for _, to := range []string{newPostgres(t), newSQLite(t)} {
		_, err := Copy(t.Context(), address, to, nil)
		require.NoError(t, err)
		whileOpen(t, to, func(b *Backend) {
			plan, err := b.Plan(t.Context(), next)
			require.NoError(t, err)
			require.Zero(t, plan, "it has the columns and indexes")
			list, seen := database.Op{Kind: database.OpList, Class: next.Class("Wall"), All: true}, 0
			for ; seen < n; list.After = id(seen - 1) {
				rows := done(t, b, next, list)[0].Rows
				require.NotEmpty(t, rows)
				for _, row := range rows {
					place, _ := row.Fields.Get(decl.PlaceField)
					_, parent := row.Fields.Get(decl.ParentField)
					require.Equal(t, []any{fields.AppendString(nil, at(seen).String()), seen%2 == 0, uint64(1)}, []any{place, parent, row.Version})
					seen++
				}
			}
			require.Len(t,
				done(t, b, next, database.Op{Kind: database.OpList, Class: next.Class(decl.PlaceMark)})[0].Rows, 100)
			done(t, b, next, database.Op{Kind: database.OpGet, ID: wire.MarkID(land, at(2).String())})
		})
	}
}
