package sqldb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// Each commit of a database role has a number: see commits.go. A higher number alone does not show that a database has
// an earlier commit, because a stale copy may have been used since. So the database also lists its runs, as PostgreSQL
// lists its timelines. A run is a series of commits by one process, and is named by the number of its first commit.

// Position, for otpd's own packages, names a commit.
type Position struct {
	Run    int64 // 0: the commit is of 0.7.0, which lists no runs
	Commit int64 // about its time in Unix nanoseconds; 0: there is none, or the database was made by Copy since
}

// Sighting, for otpd's own packages, is how far a world had come when a daemon last saw it.
type Sighting struct {
	World do.ID
	Epoch uint32
	Position
}

// maxRuns is how many runs a database lists. A data directory that has missed more has no say about the database.
const maxRuns = 64

// runList is the entry of otpd_object that has the runs. Backups and the copies of all releases keep it.
type runList struct {
	Runs []commitRun `json:"runs"` // the oldest first
	// Settled is the number up to which commits need not be in Runs. Their loss was accepted, or they are too old.
	Settled int64 `json:"settled"`
	// Replaces are the other worlds whose place this database has taken on purpose.
	Replaces []do.ID `json:"replaces"`
}

type commitRun struct {
	First   int64 `json:"first"`
	Follows int64 `json:"follows"` // the last commit before the run; 0 if that is unknown
}

// add appends a run.
func (l *runList) add(r commitRun) {
	l.Runs = append(l.Runs, r)
	if len(l.Runs) > maxRuns {
		l.Runs = l.Runs[1:]
		l.Settled = max(l.Settled, l.Runs[0].First-1)
	}
}

// index returns the place of a run in Runs, or -1.
func (l *runList) index(run int64) int {
	return slices.IndexFunc(l.Runs, func(r commitRun) bool { return r.First == run })
}

// Lineage, for otpd's own packages, is what a database knows of its commits.
type Lineage struct {
	Sighting           // its last commit; World is zero if no daemon has run on the database
	Now      time.Time // by PostgreSQL's clock; zero for SQLite
	Standby  bool      // the server only repeats what another one does

	list runList
}

// Has reports whether the database has all commits up to a sighting.
func (p *Lineage) Has(seen Sighting) bool {
	at := p.list.index(seen.Run)
	if seen.World != p.World || (at < 0 && seen.Run != 0) {
		return false
	}

	end := p.Commit
	if next := at + 1; next < len(p.list.Runs) {
		end = p.list.Runs[next].Follows
	}
	return seen.Commit <= end || end == 0 // Copy drops the numbers, but takes only a stopped world, with whole runs
}

// Supersedes reports whether the database is to be used although it may lack the commits of a sighting.
func (p *Lineage) Supersedes(seen Sighting) bool {
	l := &p.list
	if seen.World != p.World && !slices.Contains(l.Replaces, seen.World) {
		return false
	}
	return l.Settled != 0 && seen.Commit <= l.Settled && l.index(seen.Run) < 0
}

// Settled returns, in Unix nanoseconds, a time at which the world has run, or was restored or accepted. It may be 0.
func (p *Lineage) Settled() int64 { return p.list.Settled }

// ReadLineage, for otpd's own packages, reads a database of any known format, and changes nothing. A missing file and
// an empty database have a Lineage without a world.
func ReadLineage(ctx context.Context, address string) (_ Lineage, err error) {
	b, err := openToRead(ctx, address)
	if errors.Is(err, ErrNoWorld) || (errors.Is(err, os.ErrNotExist) && strings.HasPrefix(address, "sqlite:")) {
		return Lineage{}, nil
	}
	if err != nil {
		return Lineage{}, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()

	return b.Lineage(ctx)
}

// Lineage, for otpd's own packages, is ReadLineage for an open database.
func (b *Backend) Lineage(ctx context.Context) (Lineage, error) {
	return read(ctx, b, "open", func(tx transaction) (Lineage, error) { return b.readLineage(ctx, tx) })
}

func (b *Backend) readLineage(ctx context.Context, tx transaction) (p Lineage, err error) {
	format, err := b.readFormat(ctx, tx)
	if err != nil || format == 0 {
		return p, err
	}

	last, server := "0", "NULL, NULL"
	if format >= 5 {
		last = lastCommitText
	}
	if b.isPostgres() {
		server = "statement_timestamp(), pg_is_in_recovery()"
	}

	// One statement has one snapshot, so the last commit belongs to the last run.
	q := builder{d: b.d}
	q.text("SELECT cluster, (SELECT COALESCE(MAX(epoch), 0) FROM otpd_partition), %s, %s,", last, server)
	q.text(" (SELECT class FROM otpd_object WHERE otpd_id = %s) FROM otpd_meta", q.param(b.entryID(runListPrefix)))
	rows, err := tx.query(ctx, q.statement())
	if err != nil {
		return p, err
	}

	row := rows[0]
	if epoch, _ := asInt(row[1]); epoch > 0 {
		world, _ := asUUID(row[0])
		p.World, p.Epoch = do.ID(world), uint32(epoch)
	}
	p.Commit, _ = asInt(row[2])
	p.Now, _ = asTime(row[3])
	p.Standby, _ = row[4].(bool)
	p.list = parseRunList(row[5])
	if runs := p.list.Runs; len(runs) > 0 {
		p.Run = runs[len(runs)-1].First
	}
	return p, nil
}

// Accept, for otpd's own packages, marks a database so that it supersedes all that has happened to its world so far,
// and to the worlds of some sightings. An empty database gets otpd's tables. No daemon may run on the database.
func Accept(ctx context.Context, address string, lost ...Sighting) (err error) {
	b, err := OpenAsIs(ctx, address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Close()) }()

	return during("accept", b.change(ctx, func(tx transaction) error {
		if err := b.excludeDaemons(ctx, tx); err != nil {
			return err
		}
		return b.accept(ctx, tx, lost)
	}))
}

func (b *Backend) accept(ctx context.Context, tx transaction, lost []Sighting) error {
	p, err := b.readLineage(ctx, tx)
	if err != nil {
		return err
	}

	// After a run with a wrong clock, commits have numbers of the future.
	l := runList{Settled: max(time.Now().UnixNano(), p.Commit, p.list.Settled), Replaces: p.list.Replaces}
	for _, seen := range lost {
		l.Settled = max(l.Settled, seen.Commit)
		if !seen.World.IsZero() && seen.World != p.World && !slices.Contains(l.Replaces, seen.World) {
			l.Replaces = append(l.Replaces, seen.World)
		}
	}
	return b.writeRunList(ctx, tx, l)
}

// runListPrefix begins the entry of otpd_object that has the runList, as JSON.
const runListPrefix = "runs of commits: "

// parseRunList takes a damaged entry for a missing one, which refuses a start rather than lose a commit.
func parseRunList(entry any) (l runList) {
	text, _ := entry.(string)
	if json.Unmarshal([]byte(strings.TrimPrefix(text, runListPrefix)), &l) != nil {
		return runList{}
	}
	return l
}

// writeRunList needs only the privileges that creating and deleting objects need.
func (b *Backend) writeRunList(ctx context.Context, tx transaction, l runList) error {
	text, err := json.Marshal(l)
	if err != nil {
		return fmt.Errorf("%w: %w", database.ErrValue, err)
	}

	remove, insert := builder{d: b.d}, builder{d: b.d}
	remove.text("DELETE FROM otpd_object WHERE otpd_id = %s", remove.param(b.entryID(runListPrefix)))
	insert.text("INSERT INTO otpd_object (otpd_id, class)")
	insert.text(" VALUES (%s, %s)", insert.param(b.entryID(runListPrefix)), insert.param(runListPrefix+string(text)))
	return execute(ctx, tx, remove.statement(), insert.statement())
}
