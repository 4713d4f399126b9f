package sqldb

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/wire"
)

// persistentKinds stores a schema with the persistent classes Kind0, Kind1 and so on.
func persistentKinds(t *testing.T, b *Backend, n int) *do.Schema {
	var classes []decl.Class
	for i := range n {
		classes = append(classes, decl.Class{Name: fmt.Sprint("Kind", i), Traits: decl.Traits{Persistent: true}})
	}

	schema, err := evolve.NewSchema(classes, nil)
	require.NoError(t, err)
	_, err = b.SetSchema(t.Context(), 0, schema)
	require.NoError(t, err)
	return schema
}

func selectPlace(class *do.Class, is wire.Comparison, place string) database.Op {
	op := database.Op{Kind: database.OpSelect, Class: class, Limit: 500, All: true}
	op.Where = []database.Condition{{Field: decl.PlaceField, Is: is, Value: fields.AppendString(nil, place)}}
	if is == wire.Prefix {
		op.Order = &database.Order{Field: decl.PlaceField}
	}
	return op
}

func TestSurveyNamesExactlyTheVacantClasses(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		schema := persistentKinds(t, b, surveyTables+5)
		classes := schema.Classes()

		places := []string{"#1/1", "#1/10", "#1/2", "#10/1", "#2/1"}
		random := rand.New(rand.NewPCG(1, 2))
		occupied := map[string][]*do.Class{}
		var creates []database.Op
		for i := range 200 {
			class, place := classes[random.IntN(len(classes))], places[random.IntN(len(places))]
			parent, _, _ := strings.Cut(place, "/")
			occupied[place] = append(occupied[place], class)
			occupied[parent+"/"] = append(occupied[parent+"/"], class)
			creates = append(creates, database.Op{
				Kind: database.OpCreate, ID: do.NewID(1, 1, uint64(i)), Class: class,
				Fields: fields.MapOf(fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, place)}),
			})
		}
		done(t, b, schema, creates...)

		for place, present := range occupied {
			op := selectPlace(present[0], wire.Equal, place)
			if strings.HasSuffix(place, "/") {
				op = selectPlace(present[0], wire.Prefix, place)
			}
			op.Survey = true
			result := done(t, b, schema, op)[0]

			rows := map[*do.Class]int{}
			for _, class := range present {
				rows[class]++
			}
			require.Len(t, result.Rows, rows[present[0]], place)
			require.Len(t, result.Vacant, len(classes)-len(rows), place)
			for _, class := range result.Vacant {
				require.Zero(t, rows[class], "%s in %s", class, place)
			}
		}
	})
}

func TestPageOfAPlaceSkipsNoRowsOfOtherPlaces(t *testing.T) {
	address := newPostgres(t)
	b := opened(t, address)
	class := persistentKinds(t, b, 1).Class("Kind0")
	raw(t, address, `INSERT INTO "Kind0" (otpd_id, otpd_version, otpd_created, otpd_updated, otpd_place)
		SELECT lpad(to_hex(n), 32, '0')::uuid, 1, now(), now(), '#1/' || CASE WHEN n > 20000 THEN 0 ELSE 1 + n % 97 END
		FROM generate_series(1, 50000) n`, `ANALYZE "Kind0"`)

	op := selectPlace(class, wire.Equal, "#1/0")
	j, err := newJob(b.d, b.tables.of(class), &op, new(database.Result))
	require.NoError(t, err)

	plan, err := b.readRows(t.Context(), "plan", "EXPLAIN ANALYZE "+j.statements[0].sql, j.statements[0].args...)
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(plan), "Index Cond")
	require.NotContains(t, fmt.Sprint(plan), "Rows Removed")
}

func TestUpdatedRowStaysOnItsPage(t *testing.T) {
	s := newStored(t, newPostgres(t), "int32")
	raw(t, s.address, `INSERT INTO "Thing" SELECT gen_random_uuid(), 1, now(), now(), 1 FROM generate_series(1, 500)`)

	done(t, s.b, s.schema, database.Op{Kind: database.OpSet, ID: s.id, Fields: s.values(8)})
	rows, err := s.b.readRows(t.Context(), "page", `SELECT ctid::text FROM "Thing" WHERE "A" = 8`)
	require.NoError(t, err)
	require.Contains(t, rows[0][0], "(0,")
}
