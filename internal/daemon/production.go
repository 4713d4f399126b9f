package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// A data directory records which world has run on it in production, and that world's last commit. The record is written
// after the commit, and never flushed, so a power cut can only leave it behind the database.

// productionFile has a productionMark.
const productionFile = "production"

const (
	onSQLite   = "sqlite"
	onPostgres = "postgres"

	// sightEvery is how often a daemon of a cluster reads the last commit, which another daemon may have made.
	sightEvery = time.Second
)

// productionMark describes the database that last ran here outside of dev mode.
type productionMark struct {
	engine string
	sqldb.Sighting
}

// text has a fixed length, so that it can be overwritten in place, also on a full disk. Release 0.7.0 reads the first
// three words, and writes only those. So a rollback drops the commit, which that release does not follow.
func (m productionMark) text() []byte {
	return fmt.Appendf(nil, "%-8s %s %10d %19d %19d\n", m.engine, m.World, m.Epoch, m.Run, m.Commit)
}

// lastProduction reads productionFile. The result is zero without it.
func lastProduction(data string) (m productionMark) {
	text, _ := os.ReadFile(filepath.Join(data, productionFile))

	var world string
	_, _ = fmt.Sscan(string(text), &m.engine, &world, &m.Epoch, &m.Run, &m.Commit) // what is missing stays zero
	m.World, _ = do.ParseID(world)
	return m
}

// markOf returns the mark for a sighting of the configured database.
func (c *Config) markOf(seen sqldb.Sighting) productionMark {
	if c.DB != "" {
		return productionMark{onPostgres, seen}
	}
	return productionMark{onSQLite, seen}
}

// openProduction opens productionFile, and writes a mark into it.
func openProduction(data string, m productionMark) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(data, productionFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}

	text := m.text()
	_, err = f.WriteAt(text, 0)
	if err == nil {
		err = f.Truncate(int64(len(text)))
	}
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// production keeps productionFile up to date.
type production struct {
	mu sync.Mutex
	// Guarded by mu.
	mark productionMark // before begin, it has only the last commit of this daemon
	file *os.File       // nil before begin and after close
}

// begin writes the mark of a start, which may be behind the last one if the operator has accepted that.
func (p *production) begin(data string, m productionMark) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.mark.Commit > m.Commit {
		m.Position = p.mark.Position
	}
	p.mark = m
	p.file, err = openProduction(data, m)
	return err
}

// advance records a commit, unless a later one is recorded.
func (p *production) advance(to sqldb.Position) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if to.Commit <= p.mark.Commit {
		return
	}
	p.mark.Position = to
	if p.file != nil {
		_, _ = p.file.WriteAt(p.mark.text(), 0) // a disk that refuses this has louder symptoms
	}
}

func (p *production) seen() sqldb.Sighting {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mark.Sighting
}

func (p *production) close() error {
	p.mu.Lock()
	defer p.mu.Unlock()

	file := p.file
	if file == nil {
		return nil
	}
	p.file = nil
	return file.Close()
}

// followCommits has a single daemon record each commit before anybody hears of it. In a cluster that would let the disk
// of one machine stop the writes of all, so watchCommits does it there.
func (d *Daemon) followCommits() {
	if d.cfg.Cluster {
		d.backend.FollowCommits(func(sqldb.Position) {})
		return
	}
	d.backend.FollowCommits(d.production.advance)
}

// isProduction reports whether the world of this start is, or becomes, the one that its data directory records.
func (d *Daemon) isProduction() bool { return isProduction(d.cfg, d.game.ImpliedDev) }

// isProduction includes a dev mode that nobody has asked for, if the data directory has run in production.
func isProduction(cfg Config, impliedDev bool) bool {
	return !cfg.Dev || (impliedDev && lastProduction(cfg.Data).engine != "")
}

// markProduction begins to keep productionFile.
func (d *Daemon) markProduction(ctx context.Context) {
	if !d.isProduction() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, usageTime)
	defer cancel()
	found, _ := d.backend.Lineage(ctx) // without a commit, any copy of this world passes until the next one
	found.World = d.worldID

	if err := d.production.begin(d.cfg.Data, d.cfg.markOf(found.Sighting)); err != nil {
		d.log.Warn("cannot record that this data directory has run in production", "err", err)
	}
}

// watchCommits records the commits of a cluster until ctx ends.
func (d *Daemon) watchCommits(ctx context.Context) error {
	for sleep.For(ctx, sightEvery) {
		d.sightCommit(ctx)
	}
	return nil
}

func (d *Daemon) sightCommit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, sightEvery)
	defer cancel()

	found, err := d.backend.Lineage(ctx)
	if err != nil || found.World != d.worldID {
		return
	}

	// A database role repairs the loss of its own commits before it makes a later one.
	if seen := d.production.seen(); found.Commit > seen.Commit && !found.Has(seen) && !found.Supersedes(seen) {
		d.log.Error("the database has gone back, and the cluster has gone on without its last commits: "+
			"repeat the payments and bans of that time", "until", shownTime(time.Unix(0, seen.Commit)))
	}
	d.production.advance(found.Position)
}

// endProduction records the last commit that a stopping daemon can know of.
func (d *Daemon) endProduction() error {
	if d.cfg.Cluster && d.up.Load() && d.isProduction() {
		d.sightCommit(context.Background())
	}
	return d.production.close()
}
