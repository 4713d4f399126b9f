package otpdtest

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/operator/rollout"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// Report says what [World.Upgrade] has done.
type Report struct {
	Need Need
	// Converted and SetAside count values by their fields, such as "Hero.Gold". Fields without such values are left out.
	Converted, SetAside map[string]int
	// Text is the report as migrate up prints it, with examples.
	Text string
}

// Upgrade deploys another release of the game, as [CheckDeployment] advises. That can be an earlier one, for a rollback. It shuts all AIs down
// cleanly, and from then on [World.AI] and [World.Client] use the new registry. The test starts the new release's programs itself.
//
// If the release needs no stop, clients stay connected. Otherwise their sessions end, the daemon stops, rows and objects in memory are
// converted as by migrate up --replace, including the game's steps, and the daemon starts again. Either way, only an AI with a role leaves its
// objects in memory for the next one.
//
// Values that are set aside are counted, but not kept. So a rollback here lacks its second command, migrate restore.
//
// After an error, such as that of a step, the daemon runs again with the old release's data and registry.
func (w *World) Upgrade(next *do.Registry) (Report, error) {
	w.t.Helper()
	defer w.take()()
	w.settle()
	report, err := w.upgrade(next)
	if err != nil {
		return Report{}, fmt.Errorf("otpdtest: upgrade: %w", err)
	}
	binding.ExpectClients(next)
	w.registry = next
	return report, nil
}

// migrator is a database that can be converted.
type migrator interface {
	Migrate(ctx context.Context, job *migration.Job) (*migration.Result, error)
}

func (w *World) upgrade(next *do.Registry) (Report, error) {
	deployed, err := w.deployedSchema()
	if err != nil {
		return Report{}, err
	}
	advice, err := rollout.Advise(deployed, next.Schema())
	if err != nil {
		return Report{}, err
	}
	if advice.Need < rollout.Stop { // the tables follow when the new release joins
		w.stopAIs()
		return Report{Need: Need(advice.Need)}, nil
	}
	db, ok := w.cfg.data.(migrator)
	if !ok {
		return Report{}, fmt.Errorf("a %T cannot be migrated: use the default database, or one of package sqldb", w.cfg.data)
	}
	saved := w.stopDaemon(deployed)
	kept := &worldFile{before: &migration.World{Images: saved.Images}}
	result, failed := db.Migrate(w.ctx, &migration.Job{
		Schema: advice.Schema, Options: migration.Options{Steps: migration.StepsOf(next)}, Unbind: true, Keeper: kept,
	})
	if failed == nil {
		saved.Images = kept.after.Images
	}
	if err := w.start(time.Unix(0, w.cluster.Now()), saved); err != nil {
		w.t.Fatalf("otpdtest: restart the daemon: %v", err)
	}
	w.settle()
	if failed != nil {
		return Report{}, failed
	}
	return reportOf(Need(advice.Need), result.Report), nil
}

// stopAIs ends all AIs as SIGTERM does.
func (w *World) stopAIs() {
	var stopped []string
	for _, m := range w.members {
		if m.part != nil {
			stopped = append(stopped, m.host.name)
			m.host.renew()
		}
	}
	runs := func(p *program) bool { return slices.Contains(stopped, p.name) }
	for end := w.cluster.Now() + int64(time.Minute); ; w.pass(time.Second) {
		w.settle()
		i := slices.IndexFunc(w.programs, runs)
		if i < 0 {
			break
		}
		if w.cluster.Now() > end {
			w.t.Fatalf("otpdtest: %s did not return when its context ended:\n%s", w.programs[i].name, stack(w.programs[i].id))
		}
	}
	for _, m := range slices.Clone(w.members) {
		if m.part != nil {
			m.end()
			w.settle()
		}
	}
}

// stopDaemon ends sessions and AIs in the order of a daemon, and returns the objects of its world file.
func (w *World) stopDaemon(schema *do.Schema) *wire.Replica {
	defer w.storage.bypass()() // a daemon waits for its last writes
	w.cutClients()
	w.stopAIs()
	w.cutClients() // that have reconnected meanwhile
	var remains stateserver.Remains
	for _, r := range w.cluster.Last() {
		remains.Add(r)
	}
	saved, err := remains.Asleep(schema, false)
	if err != nil {
		w.t.Fatalf("otpdtest: save the world: %v", err)
	}
	return saved
}

func (w *World) cutClients() {
	for _, m := range slices.Clone(w.members) {
		if m.lost != nil {
			m.cut()
		}
	}
	w.settle()
}

// worldFile is the migration.Keeper of a world that has no data directory.
type worldFile struct{ before, after *migration.World }

func (k *worldFile) Load(migration.Stopped) (*migration.World, error) { return k.before, nil }

func (k *worldFile) Save(_ uint32, _ *do.Schema, world *migration.World) ([]byte, error) {
	k.after = world
	return nil, nil
}

func reportOf(need Need, all *migration.Report) Report {
	r := Report{Need: need, Converted: map[string]int{}, SetAside: map[string]int{}, Text: strings.Join(all.Lines(), "\n")}
	add := func(counts map[string]int, field string, n int64) {
		if n > 0 {
			counts[field] += int(n)
		}
	}
	for _, class := range all.Classes {
		for _, f := range class.Fields {
			name := class.Name + "." + f.Name
			add(r.Converted, name, f.Converted.Count)
			add(r.SetAside, name, f.Unused)
			for _, g := range f.Aside {
				add(r.SetAside, name, g.Count)
			}
		}
	}
	return r
}

// Need is what it takes to deploy a release. Each value includes the one before.
type Need int

// The needs of a deployment.
const (
	NeedsNothing   Need = iota // the new process takes over from the old one
	NeedsMigration             // migrate up, while people play
	NeedsStop                  // migrate up with --grow or --replace, while no daemon runs
	NeedsClients               // a stop, and clients that were built with the old schema are refused
)

// The values of Need are those of rollout.Need.
var needNames = [...]string{"NeedsNothing", "NeedsMigration", "NeedsStop", "NeedsClients"}

// CheckDeployment logs what it takes to deploy a game where the schema in a file runs: the commands, and the values that would be set aside.
// The test fails if that is more than accepted. The file is what the deployed release prints with --print-schema.
func CheckDeployment(t testing.TB, file string, next *do.Registry, accepted Need) {
	t.Helper()
	refresh := "after you have deployed, run: go run . --print-schema > " + file
	text, err := textfile.Read(file, userfile.Schema)
	var deployed *do.Schema
	if err == nil {
		deployed, err = do.ParseSchema(text)
	}
	var advice rollout.Advice
	if err == nil {
		advice, err = rollout.Advise(deployed, next.Schema())
	}
	switch {
	case err != nil:
		t.Errorf("otpdtest: %s: %v\n%s", file, err, refresh)
		return
	case len(deployed.Classes()) == 0: // a shell empties the file, even if the game does not compile
		t.Errorf("otpdtest: %s has no classes\n%s", file, refresh)
		return
	case bytes.Equal(deployed.Text(), next.Schema().Text()):
		t.Logf("otpdtest: the schema is that of %s: the deployment needs %s", file, advice.Need)
		return
	}
	lines := []string{"otpdtest: the schema differs from " + file + ":"}
	for _, d := range evolve.Differences(deployed, next.Schema()) {
		lines = append(lines, "  "+d.Text)
	}
	lines = append(append(lines, advice.Lines()...), refresh)
	if Need(advice.Need) <= accepted {
		t.Log(strings.Join(lines, "\n"))
		return
	}
	t.Errorf("%s\nif nothing is deployed yet, run that now. To accept this deployment, pass otpdtest.%s to CheckDeployment", strings.Join(lines, "\n"), needNames[advice.Need])
}
