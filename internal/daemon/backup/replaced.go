package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/database/sqldb"
)

// What a restore replaces has the time at which it expires in its name. So an operator sees that time, and keeps the
// folder or the database by renaming it. The names that 0.7.0 gave have no "until", and never expire.
const (
	// Life is how long otpd keeps what a restore has replaced, and at least how long a former leader keeps its backups.
	Life = 30 * day

	replacedFolder = "replaced-until-"
	untilLayout    = "20060102-150405.000"
)

// ReplacedFolder returns the name of the folder for the files that a restore replaces now.
func ReplacedFolder(now time.Time) string {
	return replacedFolder + now.Add(Life).UTC().Format(untilLayout)
}

// ReplacedDatabase returns the new name of a PostgreSQL database that a restore replaces now.
func ReplacedDatabase(name string, now time.Time) string {
	return databasePrefix(name) + strings.NewReplacer("-", "_", ".", "_").Replace(ReplacedFolder(now))
}

func databasePrefix(name string) string {
	const maxPrefix = 28 // a whole name has at most 63 bytes
	return strings.ToValidUTF8(name[:min(len(name), maxPrefix)], "") + "_"
}

// folderHasExpired reports whether a name is from ReplacedFolder, and its time has come.
func folderHasExpired(name string, now time.Time) bool {
	until, err := time.Parse(replacedFolder+untilLayout, name)
	return err == nil && until.Before(now)
}

// databaseHasExpired reports whether a name is from ReplacedDatabase for the live database, and its time has come.
func databaseHasExpired(name, live string, now time.Time) bool {
	rest, isOurs := strings.CutPrefix(name, databasePrefix(live))
	folder := strings.Replace(strings.Replace(rest, "_", "-", 3), "_", ".", 1)
	return isOurs && folderHasExpired(folder, now)
}

// ExpireFolders removes the expired folders of a data directory, and returns their paths.
func ExpireFolders(data string, now time.Time) (removed []string, err error) {
	entries, err := os.ReadDir(data)
	for _, entry := range entries {
		if !folderHasExpired(entry.Name(), now) {
			continue
		}

		path := filepath.Join(data, entry.Name())
		if failed := os.RemoveAll(path); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		removed = append(removed, path)
	}
	return removed, err
}

// ExpireDatabases drops the expired predecessors of a PostgreSQL database, and returns their names. One to which
// somebody is connected stays, with an error.
func ExpireDatabases(ctx context.Context, address string, now time.Time) (dropped []string, err error) {
	config, err := sqldb.ConnConfig(address)
	if err != nil {
		return nil, err
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeExec // which leaves nothing in a pooler's session

	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(ctx) }() // no transaction is open

	var (
		live  string
		names []string
	)
	const list = "SELECT current_database(), array_agg(datname::text) FROM pg_database"
	if err := conn.QueryRow(ctx, list).Scan(&live, &names); err != nil {
		return nil, err
	}

	for _, name := range names {
		if !databaseHasExpired(name, live, now) {
			continue
		}

		if _, failed := conn.Exec(ctx, "DROP DATABASE IF EXISTS "+pgx.Identifier{name}.Sanitize()); failed != nil {
			err = errors.Join(err, fmt.Errorf("drop %s: %w", name, failed))
			continue
		}
		dropped = append(dropped, name)
	}
	return dropped, err
}
