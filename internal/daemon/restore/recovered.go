package restore

import (
	"context"
	"errors"
	"os"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon/backup"
)

// A host's recovery to a point in time makes a new PostgreSQL database. A restore dumps that one, and goes on as with
// a backup. If the old database is gone and the game's settings name the new one, nothing has to be copied.

// dumpFile has the dump of a recovered database, in the data directory, while it is restored.
const dumpFile = "restore.dump"

// openDump returns the source as a file, and dumps it first if it is a database.
func (p *postgres) openDump(ctx context.Context) (*backup.File, error) {
	url, path := p.Source.url, p.dir.file(dumpFile)
	if err := os.RemoveAll(path); err != nil { // a killed restore may have left it
		return nil, err
	}
	if url == "" {
		return p.Source.File, nil
	}

	// An empty present database is filled directly, so a wrong source has to be refused before that.
	if _, err := sqldb.Identify(ctx, url); err != nil {
		return nil, err
	}

	p.closeDump = func() { _ = os.Remove(path) }
	err := backup.CopyPostgres(ctx, url, path)
	if errors.Is(err, backup.ErrPooled) { // its advice is about db
		return nil, errors.New("it leads to a pooler: pass the direct URL of the recovered database")
	}
	if err != nil {
		return nil, err
	}

	dump, closeFile, err := backup.Open(path)
	if err != nil {
		return nil, err
	}
	p.closeDump = func() {
		closeFile()
		_ = os.Remove(path)
	}
	return dump, nil
}

// sourceIsPresent reports whether the source is a URL that leads to the present database.
func (r *restorer) sourceIsPresent(ctx context.Context) (bool, error) {
	if r.Source.url == "" {
		return false, nil
	}
	return backup.SameDatabase(ctx, r.Source.url, r.Config.DirectDatabase())
}

// acceptInPlace does the rest of a restore for a present database that has gone back already.
func (r *restorer) acceptInPlace(ctx context.Context, present sqldb.World) error {
	if present.ID.IsZero() {
		return r.Source.blame(sqldb.ErrNoWorld)
	}

	r.result.AccountsFromBackup = true
	if r.Preview {
		return nil
	}

	if err := r.disconnectPooler(ctx); err != nil {
		return err
	}

	// The objects of a later time must be gone before a start accepts the database.
	if err := r.exchangeFiles(); err != nil {
		return err
	}
	return r.reconcile(ctx, r.Config.DirectDatabase(), present)
}
