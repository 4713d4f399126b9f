package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/stored/migration"
)

// progressEvery is the time between two lines about a long job.
const progressEvery = 2 * time.Second

// run does a job on the database and the saved world.
func (s *session) run(ctx context.Context, job *migration.Job) (*migration.Result, error) {
	keeper := &daemon.WorldKeeper{Data: s.dataDir(), DryRun: job.DryRun}
	last := time.Now()
	job.Expect, job.Keeper = s.record.Version, keeper
	if !job.DryRun {
		job.Keeper = guardedKeeper{keeper, s.Command}
	}
	job.Progress = func(p migration.Progress) {
		if time.Since(last) >= progressEvery {
			last = time.Now()
			s.log().Info("working", "class", cmp.Or(p.Class, "all"), "done", p.Done, "of", p.Total)
		}
	}
	result, err := s.backend.Migrate(ctx, job)
	if err != nil {
		return nil, explained(err)
	}
	if err := keeper.Committed(); err != nil {
		s.log().Warn("the converted world file is not in its place yet: the next daemon will move it there", "err", err)
	}
	return result, nil
}

// conversion converts the stored values, or finds out what that would do, and prints the report.
func (s *session) conversion(ctx context.Context, dryRun bool) error {
	options := migration.Options{Steps: s.Steps, Tighten: s.Tighten}
	result, err := s.run(ctx, &migration.Job{Schema: s.schema, Options: options, Unbind: s.Replace, DryRun: dryRun})
	if errors.Is(err, database.ErrSchemaVersion) {
		if done := s.doneMeanwhile(ctx); done != nil {
			return done.printStatements()
		}
	}
	if err != nil {
		return err
	}
	if !dryRun {
		s.log().Info("migrated", "version", result.Version, "world_kept", result.InMemory >= 0)
	}
	if s.state.Conversion = result; s.JSON {
		return json.NewEncoder(s.Out).Encode(s.state)
	}
	lines := result.Report.Lines()
	for _, class := range result.Unbound {
		lines = append(lines, "no UberDOG any more: "+class)
	}
	if len(lines) == 0 {
		lines = append(lines, "there are no stored values")
	}
	switch {
	case result.InMemory >= 0:
		lines = append(lines, fmt.Sprintf("the saved world is carried over: %d objects", result.InMemory))
	case s.state.Cluster == "":
	case s.dataDir() == "":
		lines = append(lines, "no saved world was found; set OTPD_DATA to the data directory if a single daemon has left its world file there")
	default:
		lines = append(lines, "no saved world was found; a daemon saves its objects in memory when it stops")
	}
	if result.Earlier > 0 || slices.ContainsFunc(result.Report.Classes, setsAside) {
		lines = append(lines, "otpd migrate restore --dry-run lists the values that are set aside, and which of them can be put back")
	}
	if dryRun {
		lines = append(lines, "nothing was changed")
	}
	s.print("-- ", lines)
	return nil
}

// doneMeanwhile reads the database again. It returns nil unless another process has given it the schema.
func (s *session) doneMeanwhile(ctx context.Context) *session {
	plain := *s.Command
	plain.Replace, plain.Grow = false, false
	now := &session{Command: &plain, backend: s.backend, state: state{Address: s.state.Address}}
	if now.read(ctx) != nil || now.state.NewVersion || len(now.state.Additive)+len(now.state.Destructive) > 0 {
		return nil
	}
	if len(now.state.Tighter) > 0 && (s.Tighten || evolve.MarkTightened(now.schema, s.Schema) != now.schema) {
		return nil // without Tighten, the marked limits would stay in this conversion, too
	}
	return now
}

func setsAside(c migration.ClassReport) bool {
	return slices.ContainsFunc(c.Fields, func(f migration.FieldReport) bool { return len(f.Aside) > 0 })
}

func (s *session) print(prefix string, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(s.Out, prefix+printable.Line(line))
	}
}

// Restore puts values back that migrations have set aside, and prints what becomes of each field's.
func (c *Command) Restore(ctx context.Context, r migration.Restore, dryRun bool) error {
	if r.Overwrite && r.Discard {
		return fmt.Errorf("migrate: --overwrite and --discard can't be used together: %w", daemon.ErrConfig)
	}
	// Opened as it is first, so that a wrong path makes no database.
	err := c.with(ctx, false, func(s *session) error {
		if dryRun {
			return s.restore(ctx, r, true)
		}
		return nil
	})
	if err == nil && !dryRun {
		err = c.stopped(ctx)
	}
	if err != nil || dryRun {
		return err
	}
	return c.with(ctx, true, func(s *session) error { return s.restore(ctx, r, false) })
}

func (s *session) restore(ctx context.Context, r migration.Restore, dryRun bool) error {
	result, err := s.run(ctx, &migration.Job{Restore: &r, DryRun: dryRun})
	if err != nil {
		return err
	}
	if s.JSON {
		return json.NewEncoder(s.Out).Encode(result)
	}
	var lines []string
	for _, o := range result.Restored {
		if dryRun && (o.Why == migration.Restored || o.Why == migration.Discarded) {
			o.Why = "would be " + o.Why
		}
		lines = append(lines, o.Lines()...)
	}
	happened := func(outcome string) bool {
		return slices.ContainsFunc(result.Restored, func(o migration.Outcome) bool { return o.Why == outcome })
	}
	if len(lines) == 0 {
		lines = append(lines, strings.TrimSuffix("no values are set aside for "+r.Only, " for "))
	}
	if happened(migration.Changed) {
		lines = append(lines, "--overwrite also restores the values whose fields have changed since, and loses these changes")
	}
	if happened(migration.Misfit) || happened(migration.NoField) {
		lines = append(lines, "values that do not fit stay set aside: migrate to a schema that takes them first")
	}
	if dryRun {
		lines = append(lines, "nothing was changed")
	}
	s.print("", lines)
	return nil
}

// ErrSteps refuses a schema with steps that have not run.
var ErrSteps = errors.New("stop the daemon and run the game's own program, as in: mygame migrate up --replace")

// RunSteps is Up with Replace if the game has steps that have not run, for a daemon that is starting and has locked the
// data directory. A database that cannot be read is left to that daemon, which waits or says why it cannot start.
func (c Command) RunSteps(ctx context.Context) error {
	pending := false
	c.Replace, c.hasLock = true, true
	_ = c.with(ctx, false, func(s *session) error {
		have, err := do.ParseSchema(s.record.Text)
		pending = err == nil && s.record.Version > 0 && migration.PendingSteps(have, c.Schema) != ""
		return nil
	})
	if !pending {
		return nil
	}
	if err := c.Up(ctx); err != nil {
		return fmt.Errorf("the stored data is unchanged: %w", err)
	}
	return nil
}
