package sqldb

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/wire"
)

// Replace makes the tables fit a schema that may contradict the old one (evolve.Replace), and stores it as the schema
// record. Values are carried over by name, or by was=. One that does not fit its field completely is set aside, for
// otpd migrate restore. aside has a line for each field with such values, and for columns and tables that belong to no
// field or class any more. Nothing is deleted. Duplicates in a field that becomes nocase make it fail, and so does the
// rename of a class to a table with rows. No daemon may use the database meanwhile.
func (b *Backend) Replace(ctx context.Context, s *do.Schema) (aside []string, err error) {
	result, err := b.Migrate(ctx, &migration.Job{Schema: s})
	if err != nil {
		return nil, err
	}
	if aside = result.Report.SetAside(); len(aside) > 0 {
		aside = append(aside, result.Report.Hints...)
	}
	return aside, nil
}

// Migrate is what the command migrate runs. Other programs call Replace.
func (b *Backend) Migrate(ctx context.Context, job *migration.Job) (result *migration.Result, err error) {
	run := func(tx transaction) error {
		r := replacement{Backend: b, tx: tx, job: job, result: &migration.Result{InMemory: -1}}
		result = r.result
		return r.run(ctx)
	}
	if job.DryRun {
		err = b.engine.transact(ctx, reading, run)
	} else {
		err = b.change(ctx, b.keepingScratch(ctx, run))
	}
	if err != nil && job.Restore != nil {
		return nil, fmt.Errorf("database: restore: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("database: replace schema: %w", err)
	}
	if !job.DryRun {
		b.Keep() // the rows do not fit the earlier schema any more
	}
	return result, nil
}

// replacement is a migration.Job in its transaction.
type replacement struct {
	*Backend
	tx     transaction
	job    *migration.Job
	result *migration.Result

	record database.SchemaRecord
	before *do.Schema // of the record
	have   *catalog
	past   *past
	epoch  uint32 // that the job has taken
	asides int64  // the last number in asideName
	notes  []string
	whole  []wholeColumn
}

func (r *replacement) run(ctx context.Context) (err error) {
	if err := r.begin(ctx); err != nil {
		return err
	}
	if r.before == nil {
		return r.first(ctx)
	}
	world, err := r.loadWorld(ctx)
	if err != nil {
		return err
	}
	next, schema := (*migration.World)(nil), r.before
	if r.job.Restore != nil {
		next, err = r.restore(ctx, world)
	} else {
		schema, next, err = r.replace(ctx, world)
	}
	if err != nil || world == nil {
		return err
	}
	return r.saveWorld(ctx, schema, next)
}

func (r *replacement) begin(ctx context.Context) (err error) {
	if r.isPostgres() { // converting a page, or the world, may take longer than a daemon's transaction is allowed to pause
		if _, err := r.tx.query(ctx, statement{sql: "SELECT set_config('idle_in_transaction_session_timeout', '10min', true)"}); err != nil {
			return err
		}
	}
	if !r.job.DryRun {
		if err := r.lockSchema(ctx, r.tx); err != nil {
			return err
		}
		if err := r.upgrade(ctx, r.tx); err != nil {
			return err
		}
	}
	if r.record, err = r.readSchema(ctx, r.tx); err != nil {
		return err
	}
	if r.result.Version = r.record.Version; r.job.Expect != 0 && r.job.Expect != r.record.Version {
		return fmt.Errorf("%w: %d, expected %d", database.ErrSchemaVersion, r.record.Version, r.job.Expect)
	}
	if r.record.Version == 0 {
		return nil
	}
	if !r.job.DryRun && r.job.Keeper != nil {
		if err := r.excludeDaemons(ctx, r.tx); err != nil {
			return err
		}
	}
	if r.before, err = parseRecord(r.record); err != nil {
		return err
	}
	if r.have, err = r.readCatalog(ctx, r.tx); err != nil {
		return err
	}
	if r.past, err = r.readPast(ctx, r.tx, r.have); err != nil {
		return err
	}
	if err := r.findWholeColumns(ctx); err != nil {
		return err
	}
	return r.countAsides(ctx)
}

// first stores the schema of a database that has none.
func (r *replacement) first(ctx context.Context) error {
	if r.job.Restore != nil {
		return nil
	}
	r.result.Report = &migration.Report{}
	return r.store(ctx, r.job.Schema)
}

func (r *replacement) store(ctx context.Context, s *do.Schema) error {
	if r.job.DryRun {
		return database.CheckNames(s)
	}
	if err := r.migrate(ctx, r.tx, s); err != nil {
		return err
	}
	r.result.Version++
	return r.writeSchema(ctx, r.tx, r.record, s)
}

// replace converts all tables and the world, and stores the schema.
func (r *replacement) replace(ctx context.Context, world *migration.World) (*do.Schema, *migration.World, error) {
	offered, options := r.job.Schema, r.job.Options
	options.World, options.Earlier = world, r.past.like(offered, r.record)
	options.Retired = func(class string) []migration.Column { return r.retired(class, offered) }
	stored, err := r.readRecord(ctx, r.tx)
	if err != nil {
		return nil, nil, err
	}
	options.Unmarked = !bytes.HasSuffix(stored.Text, []byte(marksKept))
	change, err := migration.New(r.before, offered, options)
	if err != nil {
		return nil, nil, err
	}
	if err := r.renameTables(ctx, change); err != nil {
		return nil, nil, err
	}
	if err := r.renameInLedger(ctx, change); err != nil {
		return nil, nil, err
	}
	for _, k := range change.Classes {
		if err := r.convertTable(ctx, k); err != nil {
			return nil, nil, err
		}
	}
	world, aside, err := change.Finish()
	if err == nil {
		err = r.setAside(ctx, aside)
	}
	// Pages may be built from the game's own schema, whose fingerprint is not the cluster's if other classes stay.
	if err == nil && !r.job.DryRun {
		err = r.remember(ctx, r.tx, r.record.Version+1, offered.Text())
	}
	s := change.To
	if err == nil && r.job.Unbind {
		s, err = evolve.Unbind(s, offered)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, u := range change.To.UberDOGs() {
		if !slices.Contains(s.UberDOGs(), u) {
			r.result.Unbound = append(r.result.Unbound, u.Class)
		}
	}
	r.result.Report = change.Report()
	r.result.Report.Notes = append(r.result.Report.Notes, r.notes...)
	if err = r.store(ctx, s); err == nil {
		err = change.MarkParents(func(ids []do.ID) ([]do.ID, error) { return r.markParents(ctx, change, ids) })
	}
	if err != nil {
		return nil, nil, err
	}
	if err := change.RecordGrids(ctx, gridRecords{r.Backend, r.tx, r.job.DryRun}); err != nil {
		return nil, nil, err
	}
	return s, world, r.writeMarks(ctx, s, change.Marks())
}

// markParents is for migration.Change.MarkParents. The rows keep their versions, as in convertRow.
func (r *replacement) markParents(ctx context.Context, change *migration.Change, ids []do.ID) (found []do.ID, err error) {
	q, in := builder{d: r.d}, make([]string, len(ids))
	for i, id := range ids {
		in[i] = q.param(r.d.id(id))
	}
	for _, k := range change.Classes {
		if !k.To.Traits().Persistent || !r.hasTable(k.OldName()) {
			continue
		}
		text := fmt.Sprintf("UPDATE %s SET otpd_parent = TRUE WHERE otpd_id IN (%s) RETURNING otpd_id", quote(k.To.Name()), strings.Join(in, ", "))
		if r.job.DryRun {
			text = fmt.Sprintf("SELECT otpd_id FROM %s WHERE otpd_id IN (%s)", quote(k.OldName()), strings.Join(in, ", "))
		}
		rows, err := r.tx.query(ctx, statement{text, q.args})
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			id, _ := row.id() // it is one of ids
			found = append(found, id)
		}
	}
	return found, nil
}

// writeMarks writes the marks that States write at a zone's first wake, and when they delete a parent.
func (r *replacement) writeMarks(ctx context.Context, s *do.Schema, marks []migration.Mark) error {
	for page := range slices.Chunk(marks, maxPage) {
		var statements []statement
		for _, mark := range page {
			place := fields.MapOf(fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, mark.Place)})
			op := &database.Op{Kind: database.OpCreate, ID: mark.ID, Fields: place, Repeatable: true}
			j, err := newJob(r.d, r.tables.of(s.Class(decl.PlaceMark)), op, nil)
			if err != nil {
				return err
			}
			statements = append(statements, j.statements...)
		}
		if err := r.write(ctx, statements...); err != nil {
			return err
		}
	}
	return nil
}

// hasTable reports whether a class has a table that otpd has made.
func (r *replacement) hasTable(class string) bool {
	return r.have.columns[class]["otpd_id"] != "" && r.have.columns[class]["otpd_version"] != ""
}

// write runs statements, unless the job is a dry run.
func (r *replacement) write(ctx context.Context, statements ...statement) error {
	if r.job.DryRun || len(statements) == 0 {
		return nil
	}
	_, err := exchange(ctx, r.tx, statements)
	return err
}

// alter is write for a statement without parameters, which an error may show.
func (r *replacement) alter(ctx context.Context, format string, a ...any) error {
	if r.job.DryRun {
		return nil
	}
	text := fmt.Sprintf(format, a...)
	if _, err := r.tx.query(ctx, statement{sql: text}); err != nil {
		return fmt.Errorf("%s: %w", text, err)
	}
	return nil
}

func (r *replacement) progress(class string, done, total int64) {
	if r.job.Progress != nil {
		r.job.Progress(migration.Progress{Class: class, Done: done, Total: total})
	}
}

// loadWorld takes over the partitions, and reads what their last owners had in memory.
func (r *replacement) loadWorld(ctx context.Context) (*migration.World, error) {
	if r.job.Keeper == nil {
		return nil, nil
	}
	rows, err := r.tx.query(ctx, statement{sql: "SELECT cluster, partitions, created FROM otpd_meta WHERE cluster IS NOT NULL"})
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	cluster, err := readCluster(rows)
	if err != nil {
		return nil, err
	}
	format, err := r.readFormat(ctx, r.tx)
	if err != nil {
		return nil, err
	}
	stopped := migration.Stopped{Cluster: cluster.ID, Schema: r.before, Level: wire.Level(format)}
	for p := range cluster.Partitions + 1 {
		stopped.Partitions = append(stopped.Partitions, do.Partition(p))
	}
	var before epochs
	if r.job.DryRun {
		before, err = storedEpochs(ctx, r.tx, r.d, nil, stopped.Partitions)
	} else {
		before, r.epoch, err = r.raiseEpoch(ctx, r.tx, stopped.Partitions, 0)
	}
	if err == nil {
		stopped.Snapshots, err = r.snapshots(ctx, before)
	}
	if err != nil {
		return nil, err
	}
	stopped.Epoch = before.highest()
	if stopped.Served, err = r.servedEpoch(ctx, r.tx, stopped.Epoch); err != nil {
		return nil, err
	}
	stopped.Committed = func(tx do.ID) (bool, error) {
		rows, err := r.tx.query(ctx, outcomeOf(r.d, tx))
		return len(rows) > 0 && isTrue(rows[0][0]), err
	}
	return r.job.Keeper.Load(stopped)
}

func isTrue(v any) bool { return v == true || v == int64(1) }

// snapshots reads the saved shards that are valid for some epochs.
func (r *replacement) snapshots(ctx context.Context, stored epochs) (list []migration.Snapshot, err error) {
	if r.have.columns["otpd_saved"] == nil {
		return nil, nil
	}
	saved, err := (&Daemons{b: r.Backend}).savedFor(ctx, r.tx, stored)
	for _, s := range saved {
		list = append(list, migration.Snapshot(s))
	}
	return list, err
}

func (r *replacement) saveWorld(ctx context.Context, s *do.Schema, world *migration.World) error {
	if r.result.InMemory = len(world.Images); r.job.DryRun {
		return nil
	}
	snapshot, err := r.job.Keeper.Save(r.epoch, s, world)
	if err != nil || snapshot == nil {
		return err
	}
	err = r.alter(ctx, "DELETE FROM otpd_saved")
	for n, part := range slices.Collect(slices.Chunk(snapshot, savedPart)) {
		if err == nil {
			err = r.write(ctx, statement{"INSERT INTO otpd_saved VALUES ($1, $2, $3)", []any{int64(r.epoch), int64(n + 1), part}})
		}
	}
	return err
}
