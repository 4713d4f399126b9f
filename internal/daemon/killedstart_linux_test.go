package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/wire"
)

// doomedVariable has the JSON of a doomedStart, for the process that a test starts.
const doomedVariable = "OTPD_TEST_DOOMED_START"

// doomedStart is the start of a daemon that gets SIGKILL after a step.
type doomedStart struct {
	Data, DB, World string
	Step            startStep
}

func (s doomedStart) config() Config {
	return Config{
		Listen: "127.0.0.1:0", Data: s.Data, DB: s.DB, World: s.World, Dev: true, Migrate: "auto",
		Partitions: 4, Shards: 2, Agents: 1, Heartbeat: time.Minute, DBWait: time.Minute,
	}
}

// TestDoomedStart is the program of savedWorld.kill.
func TestDoomedStart(t *testing.T) {
	text := os.Getenv(doomedVariable)
	if text == "" {
		return
	}

	var s doomedStart
	require.NoError(t, json.Unmarshal([]byte(text), &s))
	_, err := start(t.Context(), s.config(), slog.Default(), origin{onStep: func(step startStep) {
		if step == s.Step {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		}
	}})
	t.Fatalf("the start has not reached the step %q: %v", s.Step, err)
}

// savedWorld is a stopped world with two jars. Their rows have no gold, and the file has 7 for each that are unwritten.
type savedWorld struct {
	doomedStart
	t      *testing.T
	schema *do.Schema
	jars   []do.ID
	header worldfile.Header
	epoch  uint32
}

func jarSchema(t *testing.T, moreMembers string) *do.Schema {
	text := "struct Lid { uint8 Size; " + moreMembers + "}; dclass Jar { int64 Gold required db; Lid Top required; };"
	file, err := dc.Read(dc.Source{Name: "jar.dc", Text: []byte(text)})
	require.NoError(t, err)
	schema, _, err := file.Schema()
	require.NoError(t, err)
	return schema
}

func newSavedWorld(t *testing.T, db, world string) *savedWorld {
	w := &savedWorld{doomedStart: doomedStart{Data: t.TempDir(), DB: db, World: world}, t: t, schema: jarSchema(t, "")}
	w.jars = []do.ID{do.NewID(1, 1, 1), do.NewID(2, 1, 2)}

	w.withDatabase(func(b *sqldb.Backend) {
		cluster := database.Cluster{ID: newID(), Partitions: 4, Created: time.Now().UTC().Truncate(time.Second)}
		opening, err := database.Begin(t.Context(), b, cluster)
		require.NoError(t, err)
		_, err = b.Migrate(t.Context(), &migration.Job{Schema: w.schema})
		require.NoError(t, err)

		for _, id := range w.jars {
			create := database.Op{Kind: database.OpCreate, ID: id, Class: w.schema.Class("Jar"), Fields: w.gold(0)}
			results, err := b.Do(t.Context(), w.schema, []database.Op{create})
			require.NoError(t, err)
			require.NoError(t, results[0].Err)
		}
		w.epoch, w.header = opening.Epoch, worldfile.Header{Cluster: cluster.ID, Schema: string(w.schema.Text())}
	})

	w.write(worldFile, w.jars...)
	return w
}

func (w *savedWorld) withDatabase(use func(*sqldb.Backend)) {
	cfg := w.config()
	b, err := sqldb.Open(w.t.Context(), cfg.Database())
	require.NoError(w.t, err)
	defer func() { require.NoError(w.t, b.Close()) }()
	use(b)
}

func (w *savedWorld) gold(n int64) fields.Map {
	number := w.schema.Class("Jar").FieldByName("Gold").Number
	return fields.MapOf(fields.Pair{Number: number, Value: fields.AppendInt(nil, n)})
}

func (w *savedWorld) path(name string) string { return filepath.Join(w.Data, name) }

func (w *savedWorld) write(name string, jars ...do.ID) {
	class := w.schema.Class("Jar")
	top := class.FieldByName("Top")
	all := &wire.Replica{Partitions: []do.Partition{0, 1, 2, 3, 4}, Epoch: w.epoch}
	for _, id := range jars {
		entry := wire.Entry{DO: id, Class: class.Number(), AI: do.AI(do.WellKnown(9))}
		entry.Fields = fields.MapOf(fields.Pair{Number: top.Number, Value: top.Initial()})
		row := wire.RowImage{Class: class.Number(), Fields: w.gold(7)}
		all.Images = append(all.Images, wire.Image{Is: wire.ImageAlive, Entry: entry, Row: []wire.RowImage{row}})
	}

	f, err := worldfile.Create(w.path(name), w.epoch, w.header)
	require.NoError(w.t, err)
	require.NoError(w.t, f.Add(all))
	if w.header.Always {
		require.NoError(w.t, f.Close())
	} else {
		require.NoError(w.t, f.End())
	}
}

// leftBy are the ways in which a process can leave the world.
var leftBy = map[string]func(*savedWorld){
	"clean stop": func(*savedWorld) {},
	"kill during a renewal": func(w *savedWorld) {
		w.header.Always, w.header.Boot = true, worldfile.BootID()
		w.write(worldFile, w.jars[0])
		w.write(newWorldFile, w.jars[1])
	},
	"kill of a committed migration": func(w *savedWorld) {
		w.migrate(w.schema)
		require.FileExists(w.t, w.path(nextWorldFile))
	},
	"grown types": func(w *savedWorld) {
		w.schema = jarSchema(w.t, "uint8 Colour;")
		w.withDatabase(func(b *sqldb.Backend) {
			_, err := b.Replace(w.t.Context(), w.schema)
			require.NoError(w.t, err)
		})
	},
}

// migrate runs a migration up to its commit, and returns the number of objects that it has found in memory.
func (w *savedWorld) migrate(schema *do.Schema) (objects int) {
	w.withDatabase(func(b *sqldb.Backend) {
		result, err := b.Migrate(w.t.Context(), &migration.Job{Schema: schema, Keeper: &WorldKeeper{Data: w.Data}})
		require.NoError(w.t, err)
		objects = result.InMemory
	})
	return objects
}

func (w *savedWorld) kill(step startStep) { w.killIn(w.Data, step) }

func (w *savedWorld) killIn(data string, step startStep) {
	text, err := json.Marshal(doomedStart{Data: data, DB: w.DB, World: w.World, Step: step})
	require.NoError(w.t, err)

	cmd := exec.Command(os.Args[0], "-test.run=^TestDoomedStart$")
	cmd.Env = append(os.Environ(), doomedVariable+"="+string(text))
	out, err := cmd.CombinedOutput()
	require.EqualError(w.t, err, "signal: killed", "%s", out)
}

// refuse runs a start that fails before its States have the world.
func (w *savedWorld) refuse() { w.refuseAfter(epochRaised) }

func (w *savedWorld) refuseAfter(last startStep) {
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	_, err := start(ctx, w.config(), slog.New(slog.DiscardHandler), origin{onStep: func(step startStep) {
		if step == last {
			cancel()
		}
	}})
	require.ErrorContains(w.t, err, "canceled")
}

// expect starts and stops a daemon, checks what it has saved and the gold in each row, and returns its log.
func (w *savedWorld) expect(objects int, gold int64) string {
	w.t.Helper()
	var log bytes.Buffer
	d, err := Start(w.t.Context(), w.config(), slog.New(slog.NewTextHandler(&log, nil)))
	require.NoError(w.t, err)
	require.NoError(w.t, d.Stop())

	saved, err := worldfile.Read(w.path(worldFile))
	require.NoError(w.t, err)
	found := 0
	for _, r := range saved.Replicas {
		found += len(r.Images)
	}
	require.Equal(w.t, objects, found, "objects in memory\n%s", &log)

	w.withDatabase(func(b *sqldb.Backend) {
		for _, id := range w.jars {
			results, err := b.Do(w.t.Context(), w.schema, []database.Op{{Kind: database.OpGet, ID: id, All: true}})
			require.NoError(w.t, err)
			require.Equal(w.t, w.gold(gold), results[0].Fields, "gold\n%s", &log)
		}
	})
	return log.String()
}

// onBothDatabases gives a test a function that returns the setting db for a new database.
func onBothDatabases(t *testing.T, test func(t *testing.T, newDB func(*testing.T) string)) {
	t.Run("SQLite", func(t *testing.T) { test(t, func(*testing.T) string { return "" }) })
	t.Run("Postgres", func(t *testing.T) {
		tier.Integration(t)
		test(t, func(t *testing.T) string { return testpg.URL(t) })
	})
}

var startSteps = []startStep{
	epochRaised, fileReading, fileRead, fileInherited, journalOpened, statesStarted, journalFilled, worldServed,
	gameStarted,
}

func TestAKilledStartKeepsTheWorld(t *testing.T) {
	tier.Integration(t)
	onBothDatabases(t, func(t *testing.T, newDB func(*testing.T) string) {
		for name, leave := range leftBy {
			for _, step := range startSteps {
				t.Run(fmt.Sprint(name, "/", step), func(t *testing.T) {
					t.Parallel()
					w := newSavedWorld(t, newDB(t), worldAlways)
					leave(w)
					w.kill(step)
					w.kill(step)
					w.expect(2, 7)
				})
			}
		}
	})
}

func TestASeriesOfKilledStartsKeepsTheWorld(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, newDB func(*testing.T) string) {
		for _, world := range []string{worldAlways, worldEnd} {
			t.Run(world, func(t *testing.T) {
				t.Parallel()
				w := newSavedWorld(t, newDB(t), world)
				leftBy["kill during a renewal"](w)
				for _, step := range startSteps {
					w.kill(step)
				}
				w.expect(2, 7)
			})
		}
	})
}

func TestWorldEndKeepsNothingThroughAKillAfterTheStart(t *testing.T) {
	w := newSavedWorld(t, "", worldEnd)
	w.kill(fileRead)
	w.kill(startEnded)

	require.NoFileExists(t, w.path(spareWorldFile))
	require.NoFileExists(t, w.path(crashesFile))
	w.expect(0, 7)
}

func TestAMigrationFindsTheWorldAfterKilledStarts(t *testing.T) {
	for name, leave := range leftBy {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newSavedWorld(t, "", worldAlways)
			leave(w)
			w.kill(epochRaised)
			w.kill(epochRaised)
			require.Equal(t, 2, w.migrate(w.schema))
			w.expect(2, 7)
		})
	}
}

// The file of such a migration has the epoch that the next start takes.
func TestAKilledStartDoesNotCommitAMigration(t *testing.T) {
	w := newSavedWorld(t, "", worldAlways)
	w.epoch++
	w.write(nextWorldFile)
	w.kill(epochRaised)
	w.expect(2, 7)
}

func TestAClusterTakesTheWorldAfterKilledStartsUnlessOneHasServed(t *testing.T) {
	tier.Integration(t)
	for step, want := range map[startStep]string{fileRead: goesOn, worldServed: "ignoring the world file"} {
		w := newSavedWorld(t, testpg.URL(t), worldAlways)
		w.killIn(t.TempDir(), step)

		var log bytes.Buffer
		cfg := w.config()
		cfg.Cluster, cfg.Bus, cfg.BusToken = true, "127.0.0.1:0", "secret"
		d, err := Start(t.Context(), cfg, slog.New(slog.NewTextHandler(&log, nil)))
		require.NoError(t, err)
		require.NoError(t, d.Stop())
		require.Contains(t, log.String(), want)
	}
}

func TestNoWorldIsLoadedAfterAnotherDaemonHasServed(t *testing.T) {
	tier.Integration(t)
	others := map[string]func(*savedWorld){
		"this release": func(w *savedWorld) { w.killIn(w.t.TempDir(), worldServed) },
		"0.7.0": func(w *savedWorld) {
			w.withDatabase(func(b *sqldb.Backend) {
				_, err := database.Begin(w.t.Context(), b, database.Cluster{ID: newID(), Partitions: 4})
				require.NoError(w.t, err)
			})
		},
	}
	for name, serve := range others {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newSavedWorld(t, testpg.URL(t), worldAlways)
			w.kill(journalOpened)
			serve(w)
			w.kill(epochRaised)
			w.refuse()
			require.Contains(t, w.expect(0, 0), "older than the database")
		})
	}

	t.Run("a killed start elsewhere has not served", func(t *testing.T) {
		w := newSavedWorld(t, testpg.URL(t), worldAlways)
		w.killIn(t.TempDir(), journalFilled)
		w.expect(2, 7)
	})
}

func TestADaemonWithoutAWorldFileOutdatesTheFile(t *testing.T) {
	w := newSavedWorld(t, "", "never")
	w.kill(worldServed)
	w.World = worldAlways
	require.Contains(t, w.expect(0, 0), "older than the database")
}

// 0.7.0 loads only a file that has the last epoch.
func TestARefusedStartLeavesTheWorldToTheLastRelease(t *testing.T) {
	for name, leave := range leftBy {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newSavedWorld(t, "", worldAlways)
			leave(w)
			w.kill(epochRaised)
			w.refuse()

			saved, err := worldfile.Read(w.path(worldFile))
			require.NoError(t, err)
			w.withDatabase(func(b *sqldb.Backend) {
				last, err := b.LastEpoch(t.Context())
				require.NoError(t, err)
				require.Equal(t, last, saved.Epoch)
			})
			w.expect(2, 7)
		})
	}
}

func TestNoHalfOfARenewalIsLoadedAfterTheOtherWasSetAside(t *testing.T) {
	w := newSavedWorld(t, "", worldAlways)
	leftBy["kill during a renewal"](w)
	require.NoError(t, os.WriteFile(w.path(worldFile), []byte("damaged"), 0o600))
	w.kill(fileRead)
	w.expect(0, 0)
}

func TestAnOutdatedFirstJournalDoesNotRefuseTheStart(t *testing.T) {
	w := newSavedWorld(t, "", worldAlways)
	w.header.Always, w.header.Boot = true, "before the reboot"
	w.write(newWorldFile, w.jars...)
	require.NoError(t, os.Remove(w.path(worldFile)))
	w.expect(0, 0)
}

// The next journal is read on top of the file, with the types of its own header.
func TestAKillInTheFirstJournalKeepsAWorldWhoseTypesHaveGrown(t *testing.T) {
	w := newSavedWorld(t, "", worldAlways)
	leftBy["grown types"](w)
	w.kill(journalOpened)

	begun, err := worldfile.Read(w.path(newWorldFile))
	require.NoError(t, err)
	w.epoch, w.header = begun.Epoch, begun.Header
	w.write(newWorldFile, w.jars[0])
	w.expect(2, 7)
}

func TestAStartThatIsInterruptedWhileItAsksForAnOutcomeKeepsTheFile(t *testing.T) {
	w := newSavedWorld(t, "", worldAlways)
	saved, err := worldfile.Read(w.path(worldFile))
	require.NoError(t, err)
	prepare := &wire.Prepare{Tx: newID(), Held: true, Recorded: true}
	prepare.Bundle.Ops = []wire.Op{{Kind: wire.OpSet, DO: w.jars[0], Fields: w.gold(8)}}
	saved.Replicas[0].Images[0].Open = []wire.Message{{To: []do.Channel{do.ObjectChannel(w.jars[0])}, Body: prepare}}
	require.NoError(t, (&world{path: w.path(worldFile), epoch: w.epoch}).rewrite(saved))

	w.refuseAfter(fileDecoded)
	w.expect(2, 7)
}

// crashed makes it look as if so many daemons had crashed in a row.
func (w *savedWorld) crashed(times int) {
	require.NoError(w.t, os.WriteFile(w.path(runningFile), nil, 0o600))
	require.NoError(w.t, os.WriteFile(w.path(crashesFile), []byte(strconv.Itoa(times-1)), 0o600))
}

func TestKilledStartsCountAsCrashes(t *testing.T) {
	for _, world := range []string{worldAlways, worldEnd} {
		t.Run(world, func(t *testing.T) {
			t.Parallel()
			w := newSavedWorld(t, "", world)
			for range maxCrashes {
				w.kill(fileReading)
			}
			w.kill(journalOpened) // the series does not begin again before the file has lost the objects
			require.Contains(t, w.expect(0, 7), "keeps crashing")
		})
	}
}

func TestAFileThatNoDaemonSurvivesReadingIsSetAside(t *testing.T) {
	w := newSavedWorld(t, "", worldAlways)
	w.crashed(maxReadCrashes - 1)
	w.kill(fileReading)

	require.Contains(t, w.expect(0, 0), "level=ERROR")
	require.FileExists(t, w.path("world.old"))
}

func TestCrashesAfterTheFileIsReadNeverCostItsRows(t *testing.T) {
	w := newSavedWorld(t, "", worldAlways)
	w.crashed(maxReadCrashes - 1)
	w.kill(journalOpened)
	w.expect(0, 7)
}

func TestWithoutAJournalTheRowsOfTheFileAreWrittenBeforeItIsOutdated(t *testing.T) {
	w := newSavedWorld(t, "", worldAlways)
	journals := []string{w.path(newWorldFile), w.path(spareWorldFile)}
	for _, path := range journals {
		require.NoError(t, os.MkdirAll(filepath.Join(path, "in the way"), 0o700))
	}
	w.kill(worldServed)

	for _, path := range journals {
		require.NoError(t, os.RemoveAll(path))
	}
	w.expect(0, 7)
}
