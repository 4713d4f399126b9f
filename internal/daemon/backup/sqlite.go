package backup

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/otpd/otpd/internal/sys/disk"
)

// Only SQLite may open the file of a live database: if this process closed a descriptor of its own, it would lose
// SQLite's locks on that file.

func sqliteURI(path, options string) string {
	file := url.URL{Path: path}
	return "file:" + file.EscapedPath() + "?_pragma=busy_timeout(5000)&" + options
}

// CopySQLite copies a database into a new file, with the changes that are still in its write-ahead log.
func CopySQLite(ctx context.Context, from, to string) error {
	return disk.Create(to, func(out *os.File) error {
		return asDamage(snapshot(ctx, from, &pacedFile{file: out, fits: func(int64) error { return nil }}))
	})
}

func backUpSQLite(ctx context.Context, path string, out *pacedFile) error {
	err := asDamage(snapshot(ctx, path, out))
	if err == nil {
		err = CheckSQLite(ctx, out.file.Name())
	}
	if errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%s: %w", path, err)
	}
	return err
}

// snapshot copies the pages that one read transaction sees. Without that transaction, SQLite would begin again after
// each commit of the daemon. VACUUM INTO cannot be paced, and flushes the whole copy at once.
func snapshot(ctx context.Context, path string, out *pacedFile) (err error) {
	db, err := sql.Open("sqlite", sqliteURI(path, "mode=rw"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()

	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // it only goes back to db

	if _, err := conn.ExecContext(ctx, "BEGIN"); err != nil {
		return err
	}
	defer endRead(conn)

	var pages, pageSize int64
	const sizes = "SELECT page_count, page_size FROM pragma_page_count, pragma_page_size"
	if err := conn.QueryRowContext(ctx, sizes).Scan(&pages, &pageSize); err != nil {
		return err
	}
	err = conn.Raw(func(source any) error { return copyPages(ctx, source.(pageSource), out, pages, pageSize) })
	if err != nil {
		return err
	}

	// This takes the copy out of WAL mode, in which a reader would leave files beside it.
	const journalVersions = 18
	_, err = out.file.WriteAt([]byte{1, 1}, journalVersions)
	return err
}

// pageSource is a connection of the driver.
type pageSource interface {
	NewBackup(uri string) (*sqlite.Backup, error)
}

func copyPages(ctx context.Context, source pageSource, out *pacedFile, pages, pageSize int64) (err error) {
	copier, err := source.NewBackup(sqliteURI(out.file.Name(), "_pragma=journal_mode(OFF)&_pragma=synchronous(OFF)"))
	if err != nil {
		return err
	}
	defer func() {
		if failed := copier.Finish(); err == nil { // it repeats the error of Step
			err = failed
		}
	}()

	for more := true; more; pages = int64(copier.Remaining()) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := out.step(pages * pageSize); err != nil {
			return err
		}
		if more, err = copier.Step(int32(stepSize / pageSize)); err != nil {
			return err
		}
	}
	return nil
}

// endRead ends the transaction of a snapshot, and writes back the log that has grown meanwhile. The daemon's next
// commit would otherwise do that while players wait, which is all that an error here leads to.
func endRead(conn *sql.Conn) {
	_, _ = conn.ExecContext(context.Background(), "ROLLBACK; PRAGMA wal_checkpoint(PASSIVE)")
}

// CheckSQLite reads a whole database that nobody writes to. It returns ErrDamaged unless all pages and indexes fit.
func CheckSQLite(ctx context.Context, path string) error {
	return checkIntegrity(ctx, path, "PRAGMA integrity_check(1)")
}

// CheckSQLiteTables is CheckSQLite for some tables and their indexes. The database need not have all of them.
func CheckSQLiteTables(ctx context.Context, path string, tables []string) error {
	const ifItExists = `SELECT coalesce((SELECT integrity_check FROM sqlite_master t, pragma_integrity_check(t.name)
		WHERE t.type = 'table' AND t.name = ?), 'ok')`

	for _, table := range tables {
		if err := checkIntegrity(ctx, path, ifItExists, table); err != nil {
			return fmt.Errorf("table %s: %w", table, err)
		}
	}
	return nil
}

// checkIntegrity runs a query whose first row is "ok" or describes the damage.
func checkIntegrity(ctx context.Context, path, query string, args ...any) (err error) {
	if path, err = filepath.EvalSymlinks(path); err != nil { // the log is beside the real file
		return err
	}

	options := "mode=ro&_pragma=cache_size(-32000)"
	if !disk.Exists(path + "-wal") {
		options += "&immutable=1"
	}
	db, err := sql.Open("sqlite", sqliteURI(path, options))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()

	var verdict string
	if err := db.QueryRowContext(ctx, query, args...).Scan(&verdict); err != nil {
		return asDamage(err)
	}
	if verdict != "ok" {
		return fmt.Errorf("%w: %s", ErrDamaged, strings.TrimPrefix(verdict, "*** in database main ***\n"))
	}
	return nil
}

// asDamage wraps ErrDamaged around an error of SQLite that says so.
func asDamage(err error) error {
	lite, ok := errors.AsType[*sqlite.Error](err)
	if ok && (lite.Code()&0xff == sqlite3.SQLITE_CORRUPT || lite.Code() == sqlite3.SQLITE_NOTADB) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}
