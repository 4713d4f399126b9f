package sqldb

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// format is the version of otpd's own tables: that of the first release. A release that changes them raises it and converts older ones.
const format = 3

// clusterFormat is that of a database that a cluster has used. For a single daemon it is the same, but releases that know no clusters
// refuse it. They would take the partitions away from the daemons.
const clusterFormat = format + 1

// metaTables makes otpd's own tables. {id} is the type of a DoID, {time} of a time, {bool} of a bool.
var metaTables = []string{
	`CREATE TABLE otpd_meta (one integer PRIMARY KEY CHECK (one = 1), format integer NOT NULL, cluster {id}, partitions integer, created {time})`,
	`CREATE TABLE otpd_schema (one integer PRIMARY KEY CHECK (one = 1), version bigint NOT NULL, text text NOT NULL, updated {time} NOT NULL)`,
	`CREATE TABLE otpd_partition (partition integer PRIMARY KEY, epoch bigint NOT NULL)`,
	`CREATE TABLE otpd_object (otpd_id {id} PRIMARY KEY NOT NULL, class text NOT NULL)`,
	`CREATE TABLE otpd_outcome (tx {id} PRIMARY KEY NOT NULL, committed {bool} NOT NULL, decided {time} NOT NULL)`,
	`CREATE INDEX otpd_outcome_decided ON otpd_outcome (decided)`, // without it, deleting old outcomes reads the whole table
}

// checkFormat checks the format of the database, and makes the tables in an empty one.
func (b *Backend) checkFormat(ctx context.Context) error {
	got := 0
	err := b.engine.transact(ctx, reading, func(tx transaction) (err error) {
		got, err = b.readFormat(ctx, tx)
		return err
	})
	if err != nil || got == format {
		return err
	}
	return b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		// Another process may have done it meanwhile.
		if got, err := b.readFormat(ctx, tx); err != nil || got == format {
			return err
		}
		return b.makeMeta(ctx, tx)
	})
}

func (b *Backend) makeMeta(ctx context.Context, tx transaction) error {
	types := strings.NewReplacer("{id}", b.d.idDecl(), "{time}", b.d.timeDecl(), "{bool}", b.d.boolDecl())
	for _, text := range metaTables {
		if _, err := tx.query(ctx, statement{sql: types.Replace(text)}); err != nil {
			return err
		}
	}
	if err := b.makeClusterTables(ctx, tx); err != nil {
		return err
	}
	q := builder{d: b.d}
	q.text("INSERT INTO otpd_meta (one, format) VALUES (1, %s)", q.param(int64(format)))
	_, err := tx.query(ctx, q.statement())
	return err
}

// readFormat returns the format of otpd's tables, 0 if there are none, and refuses those of a newer release.
func (b *Backend) readFormat(ctx context.Context, tx transaction) (int, error) {
	rows, err := tx.query(ctx, statement{sql: b.d.metaExists()})
	if err != nil || len(rows) == 0 {
		return 0, err
	}
	rows, err = tx.query(ctx, statement{sql: "SELECT format FROM otpd_meta"})
	if err != nil {
		return 0, err
	}
	if len(rows) != 1 {
		return 0, fmt.Errorf("%w: otpd_meta has %d rows", database.ErrSchema, len(rows))
	}
	got, ok := asInt(rows[0][0])
	if !ok || got < format {
		return 0, fmt.Errorf("%w: otpd_meta has the format %v", database.ErrSchema, rows[0][0])
	}
	if got > clusterFormat {
		return 0, fmt.Errorf("%w: %d, and this release knows up to %d: use a newer otpd", database.ErrNewer, got, clusterFormat)
	}
	return min(int(got), format), nil
}

// lockSchema keeps others from changing tables until the transaction ends. It comes before all DDL, which then fails with
// database.ErrLocked rather than wait long for a table.
func (b *Backend) lockSchema(ctx context.Context, tx transaction) error {
	for _, s := range b.d.lockSchema() {
		if _, err := tx.query(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// Cluster implements database.Backend.
func (b *Backend) Cluster(ctx context.Context, want database.Cluster) (database.Cluster, error) {
	got := database.Cluster{}
	err := b.change(ctx, func(tx transaction) error {
		q := builder{d: b.d}
		q.text("UPDATE otpd_meta SET cluster = %s, partitions = %s, created = %s WHERE cluster IS NULL RETURNING 1",
			q.param(b.d.id(want.ID)), q.param(int64(want.Partitions)), q.param(b.d.scalarParam(wholeMicros(want.Created.UTC()))))
		if _, err := tx.query(ctx, q.statement()); err != nil {
			return err
		}
		rows, err := tx.query(ctx, statement{sql: "SELECT cluster, partitions, created FROM otpd_meta"})
		if err != nil {
			return err
		}
		got, err = readCluster(rows)
		return err
	})
	if err != nil {
		return database.Cluster{}, fmt.Errorf("database: cluster record: %w", err)
	}
	return got, nil
}

// ReadCluster reads the cluster record. made is false if there is none yet.
func (b *Backend) ReadCluster(ctx context.Context) (c database.Cluster, made bool, err error) {
	err = b.engine.transact(ctx, reading, func(tx transaction) error {
		rows, err := tx.query(ctx, statement{sql: "SELECT cluster, partitions, created FROM otpd_meta WHERE cluster IS NOT NULL"})
		if err != nil || len(rows) == 0 {
			return err
		}
		made = true
		c, err = readCluster(rows)
		return err
	})
	if err != nil {
		return c, false, fmt.Errorf("database: cluster record: %w", err)
	}
	return c, made, nil
}

func readCluster(rows []sqlRow) (database.Cluster, error) {
	if len(rows) == 1 {
		id, okID := asUUID(rows[0][0])
		partitions, okPartitions := asInt(rows[0][1])
		created, okCreated := asTime(rows[0][2])
		if okID && okPartitions && okCreated && partitions > 0 && partitions <= math.MaxUint16 {
			return database.Cluster{ID: do.ID(id), Partitions: uint16(partitions), Created: created.UTC().Truncate(time.Microsecond)}, nil
		}
	}
	return database.Cluster{}, fmt.Errorf("%w: otpd_meta has %v", database.ErrValue, rows)
}

// RaiseEpoch implements database.Backend.
func (b *Backend) RaiseEpoch(ctx context.Context, partitions []do.Partition) (uint32, error) {
	return b.RaiseEpochFrom(ctx, partitions, math.MaxUint32)
}

// LastEpoch returns the highest epoch of all partitions, or 0 if none was ever taken over.
func (b *Backend) LastEpoch(ctx context.Context) (epoch uint32, err error) {
	err = b.engine.transact(ctx, reading, func(tx transaction) (err error) {
		epoch, err = lastEpoch(ctx, tx)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("database: read epoch: %w", err)
	}
	return epoch, nil
}

func lastEpoch(ctx context.Context, tx transaction) (uint32, error) {
	rows, err := tx.query(ctx, statement{sql: "SELECT COALESCE(MAX(epoch), 0) FROM otpd_partition"})
	if err != nil {
		return 0, err
	}
	last, ok := asInt(rows[0][0])
	if !ok || last < 0 || last >= math.MaxUint32 {
		return 0, fmt.Errorf("%w: %v is the last epoch", database.ErrValue, rows[0][0])
	}
	return uint32(last), nil
}

// RaiseEpochFrom is RaiseEpoch as a compare-and-set: if one of the partitions has an epoch above known, it changes nothing and returns
// database.ErrEpoch. So a daemon that was paused cannot take partitions from one that took them over in the meantime.
func (b *Backend) RaiseEpochFrom(ctx context.Context, partitions []do.Partition, known uint32) (uint32, error) {
	sorted := slices.Clone(partitions)
	slices.Sort(sorted)
	sorted = slices.Compact(sorted)
	var next int64
	err := b.change(ctx, func(tx transaction) (err error) {
		if err := b.lockEpochs(ctx, tx, sorted); err != nil {
			return err
		}
		newer, err := tx.query(ctx, statement{sql: fmt.Sprintf("SELECT partition FROM otpd_partition WHERE epoch > %d", known)})
		if err != nil {
			return err
		}
		for _, row := range newer {
			if p, _ := asInt(row[0]); slices.Contains(sorted, do.Partition(p)) {
				return fmt.Errorf("%w: partition %d was taken over after epoch %d", database.ErrEpoch, p, known)
			}
		}
		// Higher than the epochs of all partitions, so that an epoch is given only once and identifies its owner.
		last, err := lastEpoch(ctx, tx)
		if err != nil {
			return err
		}
		next = int64(last) + 1
		return b.writeEpochs(ctx, tx, sorted, next)
	})
	if err != nil {
		return 0, fmt.Errorf("database: raise epoch: %w", err)
	}
	return uint32(next), nil
}

// lockEpochs waits for running batches and keeps out other calls of RaiseEpoch.
func (b *Backend) lockEpochs(ctx context.Context, tx transaction, partitions []do.Partition) error {
	statements := b.d.fence(partitions, true)
	if text := b.d.lockEpochs(); text != "" {
		statements = append([]statement{{sql: text}}, statements...)
	}
	_, err := exchange(ctx, tx, statements)
	return err
}

func (b *Backend) writeEpochs(ctx context.Context, tx transaction, partitions []do.Partition, epoch int64) error {
	for _, p := range partitions {
		q := builder{d: b.d}
		q.text("INSERT INTO otpd_partition (partition, epoch) VALUES (%s, %s) ON CONFLICT (partition) DO UPDATE SET epoch = excluded.epoch",
			q.param(int64(p)), q.param(epoch))
		if _, err := tx.query(ctx, q.statement()); err != nil {
			return err
		}
	}
	return nil
}

// Schema implements database.Backend.
func (b *Backend) Schema(ctx context.Context) (database.SchemaRecord, error) {
	var record database.SchemaRecord
	err := b.engine.transact(ctx, reading, func(tx transaction) (err error) {
		record, err = b.readSchema(ctx, tx)
		return err
	})
	if err != nil {
		return database.SchemaRecord{}, fmt.Errorf("database: schema record: %w", err)
	}
	return record, nil
}

func (b *Backend) readSchema(ctx context.Context, tx transaction) (database.SchemaRecord, error) {
	rows, err := tx.query(ctx, statement{sql: "SELECT version, text FROM otpd_schema"})
	if err != nil || len(rows) == 0 {
		return database.SchemaRecord{}, err
	}
	version, okVersion := asInt(rows[0][0])
	text, okText := rows[0][1].(string)
	if !okVersion || !okText || version < 1 {
		return database.SchemaRecord{}, fmt.Errorf("%w: otpd_schema has %v", database.ErrValue, rows)
	}
	return database.SchemaRecord{Version: uint64(version), Text: []byte(text)}, nil
}

// SetSchema implements database.Backend.
func (b *Backend) SetSchema(ctx context.Context, expect uint64, s *do.Schema) (uint64, error) {
	err := b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		record, err := b.readSchema(ctx, tx)
		if err != nil {
			return err
		}
		if record.Version != expect {
			return fmt.Errorf("%w: %d, expected %d", database.ErrSchemaVersion, record.Version, expect)
		}
		if err := b.migrate(ctx, tx, s); err != nil {
			return err
		}
		return b.writeSchema(ctx, tx, record, s.Text())
	})
	if err != nil {
		return 0, fmt.Errorf("database: set schema: %w", err)
	}
	return expect + 1, nil
}

// writeSchema replaces the schema record, which goes into the history.
func (b *Backend) writeSchema(ctx context.Context, tx transaction, before database.SchemaRecord, text []byte) error {
	if before.Version > 0 {
		if err := b.remember(ctx, tx, before.Version, before.Text); err != nil {
			return err
		}
	}
	version := before.Version + 1
	q := builder{d: b.d}
	q.text("INSERT INTO otpd_schema (one, version, text, updated) VALUES (1, %s, %s, %s)", q.param(int64(version)), q.param(string(text)), b.d.now())
	q.text(" ON CONFLICT (one) DO UPDATE SET version = excluded.version, text = excluded.text, updated = excluded.updated")
	_, err := tx.query(ctx, q.statement())
	return err
}

// migrate runs the additive statements of the plan for s, unless there are destructive ones.
func (b *Backend) migrate(ctx context.Context, tx transaction, s *do.Schema) error {
	plan, err := b.plan(ctx, tx, s)
	if err != nil {
		return err
	}
	if len(plan.Destructive) > 0 {
		return destructiveError(plan.Destructive)
	}
	for _, text := range plan.Additive {
		_, err := tx.query(ctx, statement{sql: text})
		if _, ok := errors.AsType[*uniqueError](err); ok {
			return fmt.Errorf("%w: rows have the same value, so this fails: %s", database.ErrDestructive, text)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	return nil
}
