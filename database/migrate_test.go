package database_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/internal/test/scenario"
)

// Games test their upgrades on Memory, and run them on a real database. Each file of testdata/migrate runs on both, and shows the output
// of each where they differ.
func TestMemoryMigratesAsSQLiteDoes(t *testing.T) {
	scenario.Run(t, "testdata/migrate/*.txt", func(t *testing.T) func(scenario.Command) (string, error) {
		file, err := sqldb.Open(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "otpd.db"))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, file.Close()) })
		memory, sqlite := newReleases(t, database.NewMemory()), newReleases(t, file)
		return func(cmd scenario.Command) (string, error) {
			a, b := memory.run(&cmd), sqlite.run(&cmd)
			if a != b {
				return "memory:\n" + a + "sqlite:\n" + b, nil
			}
			return a, nil
		}
	})
}

type migrator interface {
	database.Backend
	Migrate(context.Context, *migration.Job) (*migration.Result, error)
}

// releases is a database that goes through the releases of a game.
type releases struct {
	t     *testing.T
	db    migrator
	world *scenario.World
}

func newReleases(t *testing.T, db migrator) *releases {
	_, err := database.Begin(t.Context(), db, database.Cluster{ID: do.WellKnown(9), Partitions: 1, Created: time.Unix(0, 0)})
	require.NoError(t, err)
	return &releases{t, db, scenario.NewWorld(nil)}
}

// run is one command of a scenario. A migration prints its report or error, and the rows that there are afterwards.
//
//	schema [TEXT]
//	create hero1 Hero Gold=5 / set hero1 Hero Gold=6
//	migrate [TEXT] unbind fails=load|save step=fail|nul|place class=Hero
func (r *releases) run(cmd *scenario.Command) string {
	var lines []string
	switch cmd.Name {
	case "schema":
		version, _ := r.stored()
		_, err := r.db.SetSchema(r.t.Context(), version, r.offered(cmd))
		require.NoError(r.t, err)
	case "create", "set":
		lines = r.write(cmd)
	default:
		lines = append(r.migrate(cmd), r.rows()...)
	}
	var text strings.Builder
	for _, line := range lines {
		for id, name := range r.world.Printer.Names {
			line = strings.ReplaceAll(line, id.String(), name)
		}
		text.WriteString(line + "\n")
	}
	return text.String()
}

func (r *releases) offered(cmd *scenario.Command) *do.Schema {
	text := cmd.Word(0)
	s, err := do.ParseSchema([]byte(text[1 : len(text)-1]))
	require.NoError(r.t, err)
	return s
}

func (r *releases) stored() (version uint64, s *do.Schema) {
	record, err := r.db.Schema(r.t.Context())
	require.NoError(r.t, err)
	s, err = do.ParseSchema(record.Text)
	require.NoError(r.t, err)
	return record.Version, s
}

func (r *releases) do(s *do.Schema, op database.Op) database.Result {
	results, err := r.db.Do(r.t.Context(), s, []database.Op{op})
	require.NoError(r.t, err)
	return results[0]
}

func (r *releases) write(cmd *scenario.Command) (lines []string) {
	_, s := r.stored()
	op := database.Op{Kind: database.OpSet, ID: r.world.ID(cmd.Word(0)), Class: s.Class(cmd.Word(1))}
	if cmd.Name == "create" {
		op.Kind = database.OpCreate
	}
	var err error
	op.Fields, err = r.world.Fields(op.Class, cmd)
	require.NoError(r.t, err)
	if err := r.do(s, op).Err; err != nil {
		return []string{err.Error()}
	}
	return nil
}

// step returns what a scenario has as step 1.
func (r *releases) step(name string) func(*migration.StepRow) error {
	return func(row *migration.StepRow) error {
		switch {
		case name == "fail":
			return errors.New("not today")
		case name == "nul":
			return row.Set("Title", row.ID().String()+"\x00")
		case row.Has("Below"):
			var parent string
			return errors.Join(row.Get("Below", &parent), row.SetLocation(do.Location{Parent: r.world.ID(parent)}))
		}
		at := do.Location{Parent: do.WellKnown(1), Zone: 20}
		return errors.Join(row.SetLocation(at), row.MarkGenerated(at))
	}
}

// emptyWorld is a world file without objects, which cannot do what fails says.
type emptyWorld struct{ fails string }

func (w emptyWorld) Load(migration.Stopped) (*migration.World, error) {
	if w.fails == "load" {
		return nil, errors.New("the world file is damaged")
	}
	return &migration.World{}, nil
}

func (w emptyWorld) Save(uint32, *do.Schema, *migration.World) ([]byte, error) {
	if w.fails == "save" {
		return nil, errors.New("no room for the world file")
	}
	return nil, nil
}

func (r *releases) migrate(cmd *scenario.Command) []string {
	fails, _ := cmd.Get("fails")
	job := migration.Job{Schema: r.offered(cmd), Unbind: cmd.Has("unbind"), Keeper: emptyWorld{fails}}
	if name, ok := cmd.Get("step"); ok {
		class, _ := cmd.Get("class")
		job.Steps = migration.Steps{{Number: 1, Class: class, Run: r.step(name)}}
	}
	result, err := r.db.Migrate(r.t.Context(), &job)
	if err != nil {
		return []string{err.Error()}
	}
	return result.Report.Lines()
}

func (r *releases) rows() []string {
	version, s := r.stored()
	lines := []string{fmt.Sprintf("= version %d, %d UberDOGs", version, len(s.UberDOGs()))}
	for _, class := range s.Classes() {
		result := r.do(s, database.Op{Kind: database.OpList, Class: class, All: true})
		if !errors.Is(result.Err, database.ErrClass) {
			require.NoError(r.t, result.Err)
		}
		for _, row := range result.Rows {
			line := fmt.Sprintf("= %s %s", class, row.ID)
			for it := row.Fields.Iter(); it.Next(); {
				f := class.Field(it.Number())
				line += " " + f.Name + "=" + f.Type.Text(it.Value())
			}
			lines = append(lines, line)
		}
	}
	return lines
}
