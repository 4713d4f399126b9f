package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// OpenBackup, for otpd's own packages, opens a database of any known format to read it, and returns its schema. It
// changes nothing, so the file or the user may be read-only. The address is that of Open. A database without a world is
// ErrNoWorld.
func OpenBackup(ctx context.Context, address string) (b *Backend, schema *do.Schema, err error) {
	b, err = openToRead(ctx, address)
	if err != nil {
		return nil, nil, err
	}

	schema, err = read(ctx, b, "open", func(tx transaction) (*do.Schema, error) {
		got, err := b.readFormat(ctx, tx)
		if err != nil || got == 0 {
			return nil, err
		}
		return b.storedSchema(ctx, tx)
	})
	if err == nil && schema == nil {
		err = ErrNoWorld
	}
	if err != nil {
		return nil, nil, errors.Join(err, b.Close())
	}
	return b, schema, nil
}

// World, for otpd's own packages, says which world a database has.
type World struct {
	ID    do.ID
	Epoch uint32 // each start of a daemon raises it
	Level wire.Level
}

// Identify, for otpd's own packages, returns the world of a database, and changes nothing. A missing file, and a
// database on which no daemon has run, are ErrNoWorld.
func Identify(ctx context.Context, address string) (w World, err error) {
	b, err := openToRead(ctx, address)
	if errors.Is(err, os.ErrNotExist) && strings.HasPrefix(address, "sqlite:") {
		return w, ErrNoWorld
	}
	if err != nil {
		return w, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()

	w.Epoch, err = read(ctx, b, "open", func(tx transaction) (uint32, error) {
		got, err := b.readFormat(ctx, tx)
		if err != nil || got == 0 {
			return 0, err
		}
		w.Level = wire.Level(got)
		return lastEpoch(ctx, tx)
	})
	if err != nil {
		return w, err
	}
	if w.Epoch == 0 {
		return w, ErrNoWorld
	}

	cluster, _, err := b.ReadCluster(ctx)
	w.ID = cluster.ID
	return w, err
}

// HasAccounts, for otpd's own packages, reports whether a database has an account, even if it has no world.
func HasAccounts(ctx context.Context, address string) (_ bool, err error) {
	b, err := openToRead(ctx, address)
	if errors.Is(err, ErrNoWorld) || (errors.Is(err, os.ErrNotExist) && strings.HasPrefix(address, "sqlite:")) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()

	have, err := b.catalog(ctx)
	if err != nil || !isOfClass(have.columns[accountClass]) {
		return false, err
	}
	rows, err := b.readRows(ctx, "read an account", "SELECT 1 FROM "+quote(accountClass)+" LIMIT 1")
	return len(rows) > 0, err
}

// LastEpoch, for otpd's own packages, returns World.Epoch.
func (b *Backend) LastEpoch(ctx context.Context) (uint32, error) {
	return read(ctx, b, "read the epoch", func(tx transaction) (uint32, error) { return lastEpoch(ctx, tx) })
}

// ConnConfig, for otpd's own packages, reads a postgres:// URL as Open does. Its errors quote no password.
func ConnConfig(address string) (*pgx.ConnConfig, error) {
	config, err := parseAddress(address)
	if err != nil {
		return nil, err
	}

	config.ConnConfig.ConnectTimeout = connectTimeout(&config.ConnConfig.Config)
	seekPrimary(&config.ConnConfig.Config, address)
	return config.ConnConfig, nil
}

func openToRead(ctx context.Context, address string) (*Backend, error) {
	if path, isFile := strings.CutPrefix(address, "sqlite:"); isFile {
		return readOnlySQLite(ctx, strings.TrimPrefix(path, "//"))
	}
	return openFor(ctx, address, bare)
}

func readOnlySQLite(ctx context.Context, path string) (*Backend, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Size() == 0 { // SQLite would delete the journal beside it, which may be all that is left
		return nil, ErrNoWorld
	}

	if path, err = filepath.EvalSymlinks(path); err != nil { // the journal is beside the real file
		return nil, err
	}

	file := url.URL{Path: path}
	dsn := fmt.Sprintf("file:%s?mode=ro&_dqs=0&_pragma=busy_timeout(%d)", file.EscapedPath(), busyTimeout)
	if _, err := os.Stat(path + "-wal"); err != nil { // nobody has it open, and SQLite must not create that file
		dsn += "&immutable=1"
	}
	db, err := sql.Open("sqlite", dsn)
	if err != nil {
		return nil, fmt.Errorf("database: open %s: %w", path, sqliteError(err))
	}

	s := &sqliteEngine{writer: db, reader: db, turn: make(chan struct{}, 1)}
	s.readers = make(chan *sqliteConn, sqliteReaders)
	for range sqliteReaders {
		s.readers <- new(sqliteConn)
	}
	return newBackend(ctx, sqliteDialect{}, s, bare)
}
