package sqldb

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/stored/migration"
)

// story runs a test on each kind of database, which has the first schema and a row for each text such as A=1|B="x".
func story(t *testing.T, first string, rows []string, test func(*testing.T, *evolution)) {
	both(t, func(t *testing.T, address string) {
		e := &evolution{t: t, ctx: t.Context(), b: opened(t, address), keeper: memoryKeeper{&migration.World{}}}
		e.release(first)
		for n, row := range rows {
			e.do(database.Op{Kind: database.OpCreate, ID: nth(n), Class: e.schema.Classes()[0], Fields: e.parsed(row)})
		}
		test(t, e)
	})
}

func nth(n int) do.ID { return do.NewID(1, 1, uint64(n+1)) }

func (e *evolution) parsed(row string) fields.Map {
	var pairs []fields.Pair
	for pair := range strings.SplitSeq(row, "|") {
		name, text, _ := strings.Cut(pair, "=")
		f := e.schema.Classes()[0].FieldByName(name)
		value, err := f.Type.ParseText(text)
		require.NoError(e.t, err)
		pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
	}
	return fields.MapOf(pairs...)
}

func (e *evolution) set(n int, row string) {
	e.do(database.Op{Kind: database.OpSet, ID: nth(n), Fields: e.parsed(row)})
}

func (e *evolution) has(rows ...string) {
	for n, want := range rows {
		require.Equal(e.t, "map["+want+"]", fmt.Sprint(e.values(nth(n), onDisk)), "row %d", n)
	}
}

func (e *evolution) restores(r migration.Restore, want ...string) {
	for _, dryRun := range []bool{true, false} {
		var got []string
		for _, o := range e.run(migration.Job{Restore: &r, DryRun: dryRun}).Restored {
			got = append(got, o.Lines()[0])
		}
		require.ElementsMatch(e.t, want, got)
	}
}

func (e *evolution) offer(text string) error {
	s, err := do.ParseSchema([]byte(text))
	require.NoError(e.t, err)
	record, err := e.b.Schema(e.ctx)
	require.NoError(e.t, err)
	if _, err = e.b.SetSchema(e.ctx, record.Version, s); err == nil {
		e.schema = s
	}
	return err
}

func TestRestoreLeavesWhatPlayersHaveChanged(t *testing.T) {
	const loose, tight = "dclass Hero { int32 Gold required db; };", "dclass Hero { int32(0-100) Gold = 10 required db; };"
	story(t, loose, []string{"Gold=500", "Gold=600", "Gold=7", "Gold=800"}, func(t *testing.T, e *evolution) {
		e.release(tight)
		e.has("Gold:10", "Gold:10", "Gold:7")
		e.set(1, "Gold=11")
		e.do(database.Op{Kind: database.OpDelete, ID: nth(3)})
		e.restores(migration.Restore{}, "Hero.Gold: 2 values: does not fit the field", "Hero.Gold: 1 value: no such object")
		e.release(loose)
		e.restores(migration.Restore{Only: "Hero.Name"})
		e.restores(migration.Restore{}, "Hero.Gold: 1 value: restored", "Hero.Gold: 1 value: changed since", "Hero.Gold: 1 value: no such object")
		e.has("Gold:500", "Gold:11", "Gold:7")
		e.restores(migration.Restore{Overwrite: true}, "Hero.Gold: 1 value: restored", "Hero.Gold: 1 value: no such object")
		e.has("Gold:500", "Gold:600", "Gold:7")
		e.restores(migration.Restore{Discard: true}, "Hero.Gold: 1 value: discarded")
		e.restores(migration.Restore{})
	})
}

func TestRestoreKeepsValuesUnique(t *testing.T) {
	story(t, "dclass Hero { string Name db; };", []string{"Name=a", "Name=a"}, func(t *testing.T, e *evolution) {
		e.release("dclass Hero { string Name db unique; };")
		e.restores(migration.Restore{}, "Hero.Name: 1 value: another object has this unique value")
		e.set(0, "Name=b")
		e.release(`dclass Knight /*3 was="Hero" */ { string Title db unique /*3 was="Name" */; };`)
		e.restores(migration.Restore{}, "Knight.Title: 1 value: restored")
		e.has(`Title:"b"`, `Title:"a"`)
	})
}

func TestRestoreReadsTheColumnsOfEarlierReleases(t *testing.T) {
	const loose, tight = "dclass Hero { int32 Gold db; };", "dclass Hero { int32(0-100) Gold db; };"
	story(t, loose, []string{"Gold=500", "Gold=7"}, func(t *testing.T, e *evolution) {
		e.sql(`ALTER TABLE "Hero" RENAME COLUMN "Gold" TO "Gold_before_2"`)
		require.NoError(t, e.offer(tight))
		e.set(1, "Gold=7")
		e.release(loose)
		e.restores(migration.Restore{}, "Hero.Gold: 1 value: restored", "Hero.Gold: 1 value: already in place")
		e.has("Gold:500", "Gold:7")
	})
}

func TestRenamesKeepIndexes(t *testing.T) {
	const first = "dclass Hero { string Name db unique nocase; int32 Score required db index; };"
	story(t, first, []string{"Name=Åsa|Score=3"}, func(t *testing.T, e *evolution) {
		for _, text := range []string{`dclass HERO /*3 was="Hero" */ { string NAME db unique nocase /*3 was="Name" */; int64 Rank required db index /*3 was="Score" */; };`, first} {
			e.release(text)
			plan, err := e.b.Plan(e.ctx, e.schema)
			require.NoError(t, err)
			require.Zero(t, plan)
			class := e.schema.Classes()[0]
			require.Len(t, e.schema.Classes(), 1)
			require.Len(t, e.do(database.Op{Kind: database.OpFind, Class: class, Field: class.Fields()[0].Number, Value: fields.AppendString(nil, "åSA")}).Rows, 1)
		}
		e.has(`Name:"Åsa" Score:3`)
	})
}

func TestAForgottenWasCanFollow(t *testing.T) {
	story(t, "dclass Chest { int32 Items required db; };", []string{"Items=1", "Items=2"}, func(t *testing.T, e *evolution) {
		report := e.release("dclass Chest { int32 Stock required db; };")
		require.Equal(t, []string{"if Chest.Stock is Items with a new name, add was=Items to its tag"}, report.Hints)
		e.set(1, "Stock=9")
		const renamed = `dclass Chest { int32 Stock required db /*3 was="Items" */; };`
		e.release(renamed)
		e.has("Stock:1", "Stock:9")
		e.set(0, "Stock=0")
		e.release(renamed)
		e.has("Stock:0", "Stock:9")
	})
}

func TestASwapHappensOnce(t *testing.T) {
	const (
		first   = "dclass Hero { int32 A db; int32 B db; };"
		swapped = `dclass Hero { int32 B db /*3 was="A" */; int32 A db /*3 was="B" */; };`
		cleaned = "dclass Hero { int8 C db; int32 A db; int32 B db; };"
	)
	story(t, first, []string{"A=1|B=2"}, func(t *testing.T, e *evolution) {
		for _, text := range []string{swapped, swapped, cleaned, swapped, cleaned} {
			e.release(text)
			e.has("A:2 B:1")
		}
		e.release(first)
		e.has("A:1 B:2")
	})
}

func TestANameIsUsedAgain(t *testing.T) {
	const first = "dclass Hero { int32 A db; int32 B db; };"
	story(t, first, []string{"A=1|B=2"}, func(t *testing.T, e *evolution) {
		const reused = `dclass Hero { int32 B db /*3 was="A" */; int32 A db; };`
		e.release(reused)
		e.has("B:1")
		e.set(0, "A=5")
		e.restores(migration.Restore{Overwrite: true}, "Hero.B: 1 value: no such field")
		e.release(first)
		e.restores(migration.Restore{}, "Hero.B: 1 value: restored", "Hero.A: 1 value: no such field")
		e.has("A:1 B:2")
		e.release(reused)
		e.restores(migration.Restore{}, "Hero.A: 1 value: restored", "Hero.B: 1 value: no such field")
		e.has("A:5 B:1")
	})
}

// Both are a bigint.
func TestARemovedFieldDoesNotComeBackWithAnotherMeaning(t *testing.T) {
	story(t, "dclass Hero { int8 On db; int64 Ban db; };", []string{"Ban=30"}, func(t *testing.T, e *evolution) {
		e.release("dclass Hero { int8 On db; };")
		const again = "dclass Hero { int8 On db; blob Ban db; //! type=\"duration\"\n};"
		require.ErrorIs(t, e.offer(again), database.ErrDestructive)
		require.ErrorIs(t, e.offer(`dclass Hero { int8 On db; int64 Days db /*3 was="Ban" */; };`), database.ErrDestructive)
		e.release(again)
		e.has("")
		e.restores(migration.Restore{}, "Hero.Ban: 1 value: does not fit the field")
	})
}

func TestAFailedMigrationChangesNothing(t *testing.T) {
	var rows []string
	for n := range 3 * firstPage {
		rows = append(rows, fmt.Sprint("A=", n))
	}
	story(t, "dclass Hero { int32 A db; };", rows, func(t *testing.T, e *evolution) {
		s, err := do.ParseSchema([]byte(`dclass Knight /*3 was="Hero" */ { int8(0-3) B db /*3 was="A" */; };`))
		require.NoError(t, err)
		last := errors.New("the last row")
		_, err = e.b.Migrate(e.ctx, &migration.Job{Schema: s, Options: migration.Options{Hook: &migration.Hook{
			Sees: func(_, _ *do.Class) bool { return true },
			Edit: func(r *migration.Row) error {
				if r.ID == nth(len(rows)-1) {
					return last
				}
				return nil
			},
		}}})
		require.ErrorIs(t, err, last)
		e.has("A:0", "A:1", "A:2", "A:3", "A:4")
		e.restores(migration.Restore{})
	})
}

func TestReportsHideSecretsAndQuoteText(t *testing.T) {
	story(t, "dclass Hero { string Token db /* secret */; string Name db; };", []string{`Token=sesame|Name="a\x1b[2J\n'"`}, func(t *testing.T, e *evolution) {
		lines := e.release("dclass Hero { string(0-2) Token db; string(0-2) Name db; };").Lines()
		for _, o := range e.run(migration.Job{Restore: &migration.Restore{}}).Restored {
			lines = append(lines, o.Lines()...)
		}
		text := strings.Join(lines, " ")
		require.NotContains(t, text, "sesame")
		require.Equal(t, 2, strings.Count(text, `"a\x1b[2J\n'"`), text)
	})
}

// Run it with -benchtime=1000000x. Each row has an inventory that is rewritten, and one in ten has a value that is set aside.
func BenchmarkReplace(b *testing.B) {
	for _, kind := range []string{"SQLite", "Postgres"} {
		b.Run(kind, func(b *testing.B) {
			address, id := "sqlite:"+b.TempDir()+"/otpd.db", "printf('00010000-0000-8000-8000-%012x', n)"
			if kind == "Postgres" {
				address, id = testpg.URL(b), "('00010000-0000-8000-8000-' || lpad(to_hex(n), 12, '0'))::uuid"
			}
			backend, err := Open(b.Context(), address)
			require.NoError(b, err)
			defer backend.Close()
			e := &evolution{t: b, ctx: b.Context(), b: backend}
			_, err = backend.Replace(e.ctx, declared(b, "Hero", "Gold required,db,index int32", "Bag required,db []{Count int32, Level int32}"))
			require.NoError(b, err)
			e.sql(fmt.Sprintf(`WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < %d) INSERT INTO "Hero"
				SELECT %s, 1, %s, %[3]s, n %% 1000, '[{"Count":1,"Level":60},{"Count":5,"Level":2},{"Count":9,"Level":3}]' FROM s`, b.N, id, backend.d.now()))
			next := declared(b, "Hero", "Bag required,db []{Level int16, Wear int8, Count int32}", "Gold required,db,index float64(..899) as int32/100")
			var most uint64
			last := time.Now()
			b.ResetTimer()
			_, err = backend.Migrate(e.ctx, &migration.Job{Schema: next, Progress: func(migration.Progress) {
				if time.Since(last) > time.Second/4 {
					var m runtime.MemStats
					runtime.ReadMemStats(&m)
					most, last = max(most, m.HeapAlloc), time.Now()
				}
			}})
			require.NoError(b, err)
			b.ReportMetric(float64(most)/(1<<20), "heap-MiB")
		})
	}
}
