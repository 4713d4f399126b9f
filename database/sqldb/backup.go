package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/otpd/otpd/do"
)

// OpenBackup, for otpd's own packages, opens a database of any known format to read it, and returns its schema. It
// changes nothing, so the file or the user may be read-only. The address is that of Open. A database without a world is
// ErrNoWorld.
func OpenBackup(ctx context.Context, address string) (b *Backend, schema *do.Schema, err error) {
	if path, isFile := strings.CutPrefix(address, "sqlite:"); isFile {
		b, err = readOnlySQLite(ctx, strings.TrimPrefix(path, "//"))
	} else {
		b, err = openFor(ctx, address, bare)
	}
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

func readOnlySQLite(ctx context.Context, path string) (*Backend, error) {
	if _, err := os.Stat(path); err != nil {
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
