package sqldb

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/wire"
)

// memoryKeeper is a world file.
type memoryKeeper struct{ world *migration.World }

func (k *memoryKeeper) Load(migration.Stopped) (*migration.World, error) { return k.world, nil }

func (k *memoryKeeper) Save(_ uint32, _ *do.Schema, w *migration.World) ([]byte, error) {
	k.world = w
	return nil, nil
}

// evolution is a database and a world with the objects of one class.
type evolution struct {
	t      require.TestingT
	ctx    context.Context
	b      *Backend
	keeper memoryKeeper
	schema *do.Schema
}

func (e *evolution) sql(text string) []sqlRow {
	var rows []sqlRow
	require.NoError(e.t, e.b.change(e.ctx, func(tx transaction) (err error) {
		rows, err = tx.query(e.ctx, statement{sql: text})
		return err
	}), text)
	return rows
}

func (e *evolution) run(job migration.Job) *migration.Result {
	job.Keeper = &e.keeper
	result, err := e.b.Migrate(e.ctx, &job)
	require.NoError(e.t, err)
	record, err := e.b.Schema(e.ctx)
	require.NoError(e.t, err)
	e.schema, err = do.ParseSchema(record.Text)
	require.NoError(e.t, err)
	return result
}

// release migrates, after a dry run that has to say the same.
func (e *evolution) release(text string) *migration.Report {
	s, err := do.ParseSchema([]byte(text))
	require.NoError(e.t, err, text)
	planned := e.run(migration.Job{Schema: s, DryRun: true}).Report
	require.Equal(e.t, planned, e.run(migration.Job{Schema: s}).Report)
	return planned
}

func (e *evolution) do(op database.Op) database.Result {
	results, err := e.b.Do(e.ctx, e.schema, []database.Op{op})
	require.NoError(e.t, err)
	require.NoError(e.t, results[0].Err)
	return results[0]
}

// Where an object is, by the remainder of its number.
const (
	onDisk = iota
	activated
	unwritten // its row lacks all changes
	inMemory
	places
)

func (e *evolution) put(id do.ID, place int, values fields.Map) {
	class := e.schema.Classes()[0]
	only := func(db bool) fields.Map {
		return values.Filter(func(n fields.Number) bool { return class.Field(n).Keywords.Has(fields.DB) == db })
	}
	img := wire.Image{Entry: wire.Entry{DO: id, Fields: only(false)}, Is: wire.ImageAsleep, Row: []wire.RowImage{{Row: 1, Fields: fields.EmptyMap()}}}
	row := only(true)
	switch place {
	case unwritten:
		img.Row[0].Fields, row = row, fields.EmptyMap()
	case inMemory:
		img.Entry.Fields, img.Row = values, nil
	}
	if place != inMemory {
		e.do(database.Op{Kind: database.OpCreate, ID: id, Class: class, Fields: row})
	}
	if place != onDisk {
		e.keeper.world.Images = append(e.keeper.world.Images, img)
	}
}

// values returns what the game would see of an object, as text by the names of the fields.
func (e *evolution) values(id do.ID, place int) map[string]string {
	class, values := e.schema.Classes()[0], fields.EmptyMap()
	if place != inMemory {
		values = e.do(database.Op{Kind: database.OpGet, ID: id, All: true}).Fields
	}
	for _, img := range e.keeper.world.Images {
		if img.Entry.DO == id {
			if values = fields.Merge(values, img.Entry.Fields); len(img.Row) > 0 {
				values = fields.Merge(values, img.Row[0].Fields)
			}
		}
	}
	texts := map[string]string{}
	for it := values.Iter(); it.Next(); {
		texts[class.Field(it.Number()).Name] = class.Field(it.Number()).Type.Text(it.Value())
	}
	return texts
}

// Random classes with random data get a random release, twice, and are rolled back. After the release each value is equal by name, or
// listed as set aside. After the rollback and a restore, all are as they were.
func TestValuesSurviveReleases(t *testing.T) {
	if checks := flag.Lookup("rapid.checks"); !tier.All() && checks.Value.String() == checks.DefValue {
		require.NoError(t, checks.Value.Set("25"))
		defer func() { require.NoError(t, checks.Value.Set(checks.DefValue)) }()
	}
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		_, err := database.Begin(t.Context(), b, database.Cluster{ID: do.NewID(1, 0, 99), Partitions: 1, Created: time.Now()})
		require.NoError(t, err)
		_, err = b.Replace(t.Context(), declared(t, "Hero", "A db bool"))
		require.NoError(t, err)
		_, err = b.Replace(t.Context(), declared(t, "Hero", "A db bool")) // which makes the history
		require.NoError(t, err)
		rapid.Check(t, func(rt *rapid.T) {
			e := &evolution{t: rt, ctx: t.Context(), b: b, keeper: memoryKeeper{&migration.World{}}}
			for _, text := range []string{`DROP TABLE IF EXISTS "Hero"`, `DROP TABLE IF EXISTS "Knight"`} {
				e.sql(text)
			}
			for _, table := range []string{"otpd_schema", "otpd_object", historyName, asideName} {
				e.sql("DELETE FROM " + table)
			}
			surviveRelease(&author{T: rt}, e)
		})
	})
}

func surviveRelease(a *author, e *evolution) {
	first := &part{name: "Hero", form: &form{kind: "struct"}}
	for range 1 + a.n(4) {
		first.form.members = append(first.form.members, a.part(3))
	}
	first.form.members[0].words = "ram db"
	second := &part{name: "Hero", form: a.edited(first.form, true)}
	if a.n(4) == 3 {
		second.name, second.was = "Knight", "Hero"
	}
	a.Log(first.classText(), second.classText())
	s, err := do.ParseSchema([]byte(first.classText()))
	require.NoError(a, err)
	e.run(migration.Job{Schema: s})

	canonical := func(f *part, value any) (text string, encoded []byte, complete bool) {
		if text, complete = f.form.text(value); !complete {
			return "", nil, false
		}
		typ, err := fields.ParseType(f.form.String())
		require.NoError(a, err)
		encoded, err = typ.ParseText(text)
		require.NoError(a, err)
		return typ.Text(encoded), encoded, true
	}
	var objects [places]map[int]any
	var before [places]map[string]string
	id := func(place int) do.ID { return do.NewID(1, 1, uint64(place+1)) }
	for place := range places {
		objects[place] = a.value(first.form).(map[int]any)
		var pairs []fields.Pair
		for _, f := range first.form.members {
			_, encoded, _ := canonical(f, objects[place][f.uid])
			pairs = append(pairs, fields.Pair{Number: s.Classes()[0].FieldByName(f.name).Number, Value: encoded})
		}
		e.put(id(place), place, fields.MapOf(pairs...))
		before[place] = e.values(id(place), place)
	}

	report := e.release(second.classText())
	var upgraded [places]map[string]string
	for place := range places {
		upgraded[place] = e.values(id(place), place)
		var aside []any
		for _, row := range e.sql(fmt.Sprintf("SELECT value FROM %s WHERE otpd_id = '%s'", asideName, id(place))) {
			aside = append(aside, row[0])
		}
		for _, f := range first.form.members {
			old, had := before[place][f.name]
			i := slices.IndexFunc(second.form.members, func(p *part) bool { return p.uid == f.uid })
			if !had {
				continue
			}
			if i < 0 || place == onDisk && second.form.members[i].words == "ram" {
				require.True(a, slices.Contains(aside, any(old)) || slices.ContainsFunc(report.Classes[0].Fields, func(r migration.FieldReport) bool {
					return r.Name == f.name && r.Unused > 0
				}), "%s of %d is dropped without a word", f.name, place)
			} else if want, _, complete := canonical(second.form.members[i], objects[place][f.uid]); complete {
				require.Equal(a, want, upgraded[place][second.form.members[i].name], "%s of %d", f.name, place)
			} else {
				require.Contains(a, aside, old, "%s of %d", f.name, place)
				require.Contains(a, strings.Join(report.SetAside(), "\n"), second.name+"."+second.form.members[i].name+":")
			}
		}
	}

	if a.n(3) == 2 { // the tags stay in the code
		e.release(second.classText())
		for place := range places {
			require.Equal(a, upgraded[place], e.values(id(place), place))
		}
	}
	e.release(first.classText())
	e.run(migration.Job{Restore: &migration.Restore{}})
	for place := range places {
		require.Equal(a, before[place], e.values(id(place), place), "object %d", place)
	}
}
