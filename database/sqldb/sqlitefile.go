package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/otpd/otpd/database"
)

// SQLite goes on writing to files that have lost their names. The next start would not find those commits, and a new
// connection would take the write-ahead log for the remains of a deleted database, and remove it.

// ErrFileGone, for otpd's own packages, says that an open SQLite file is no longer at its path. It is a
// database.ErrUnavailable, since the file can be put back.
var ErrFileGone = fmt.Errorf("%w: its file was deleted, moved or replaced", database.ErrUnavailable)

// openFile is a file that SQLite has open. The zero value is always in its place.
type openFile struct {
	path string
	info fs.FileInfo
}

// findOpenFile returns the zero value if the file cannot be examined.
func findOpenFile(path string) openFile {
	info, err := os.Stat(path)
	if err != nil {
		return openFile{}
	}
	return openFile{path, info}
}

// check returns ErrFileGone if the path leads to no file, or to another one.
func (f openFile) check() error {
	if f.info == nil {
		return nil
	}

	found, err := os.Stat(f.path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !os.SameFile(f.info, found)) {
		return fmt.Errorf("%w: %s", ErrFileGone, f.path)
	}
	return nil
}

// findFiles notes the files of the database, which the writer has opened.
func (s *sqliteEngine) findFiles(path string) {
	if absolute, err := filepath.Abs(path); err == nil { // a game may change its working directory
		path = absolute
	}
	s.file = findOpenFile(path)

	if real, err := filepath.EvalSymlinks(path); err == nil { // the journal is beside the real file
		path = real
	}
	s.journal = path + "-wal"
}

// dialAs connects c with db, unless it is connected or the file is gone.
func (s *sqliteEngine) dialAs(ctx context.Context, c *sqliteConn, db *sql.DB) error {
	if c.conn != nil {
		return nil
	}
	if err := s.file.check(); err != nil {
		return err
	}
	if journal := s.journalFile.Load(); journal != nil && db == s.reader {
		if err := journal.check(); err != nil { // this connection would begin a second journal
			return err
		}
	}
	return c.dial(ctx, db)
}

// noteJournal finds the journal of a new connection of the writer. SQLite replaces that file only after its last
// connection has closed. The caller holds the turn, and has begun a transaction, so the journal exists.
func (s *sqliteEngine) noteJournal() {
	if s.journalOf != s.conn {
		s.journalOf = s.conn
		s.journalFile.Store(new(findOpenFile(s.journal)))
	}
}

// checkFiles returns ErrFileGone if a commit would not reach the next start.
func (s *sqliteEngine) checkFiles() error {
	if err := s.file.check(); err != nil {
		return err
	}
	if journal := s.journalFile.Load(); journal != nil {
		return journal.check()
	}
	return nil
}

// disownJournal renames the journal if another file has taken the place of its database. SQLite would apply the pages
// of the one to the other. All connections are closed.
func (s *sqliteEngine) disownJournal(journal *openFile) error {
	if journal == nil || journal.info == nil || journal.check() != nil {
		return nil
	}
	if s.file.check() == nil || findOpenFile(s.file.path).info == nil {
		return nil
	}
	return os.Rename(s.journal, s.journal+".old")
}

// CheckFiles, for otpd's own packages, returns ErrFileGone if writes are refused for that reason, and else nil.
func (b *Backend) CheckFiles() error {
	if s, isSQLite := b.engine.(*sqliteEngine); isSQLite {
		return s.checkFiles()
	}
	return nil
}

// Rescue, for otpd's own packages, copies an open SQLite database into a new or empty file, even if its own is gone.
func (b *Backend) Rescue(ctx context.Context, path string) error {
	s, isSQLite := b.engine.(*sqliteEngine)
	if !isSQLite {
		return fmt.Errorf("database: save a copy: %w: it is no file", database.ErrAddress)
	}

	s.turn <- struct{}{}
	defer func() { <-s.turn }()

	err := s.dialAs(ctx, &s.sqliteConn, s.writer)
	if err == nil {
		_, err = s.conn.ExecContext(ctx, "VACUUM INTO ?", path)
		err = sqliteError(err)
	}
	return during("save a copy", err)
}
