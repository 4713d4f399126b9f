package restore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/disk"
)

// Source is an open backup. It may also be a database that another program has copied or recovered, or a former data
// directory.
type Source struct {
	*backup.File
	Close func()

	path   string // or the URL without its password
	url    string // of a PostgreSQL database. File is empty until that is dumped
	hasLog bool   // a part of it is in SQLite's write-ahead log, so only SQLite can copy it
}

// Open opens a backup by its path, or a database by its postgres:// URL.
func Open(path string) (*Source, error) {
	if daemon.IsPostgresURL(path) {
		return openDatabase(path)
	}
	if strings.Contains(path, "://") || strings.Contains(path, "password=") { // an error must not quote it
		return nil, errors.New("want a file, s3://BUCKET/PREFIX, or the postgres:// URL of a recovered database")
	}
	if database := filepath.Join(path, daemon.DatabaseFile); disk.Exists(database) {
		path = database
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil, fmt.Errorf("cannot restore %s: it is a folder without %s: name a backup", path, daemon.DatabaseFile)
	}

	s := &Source{File: new(backup.File), Close: func() {}, path: path}
	if log, err := os.Stat(path + "-wal"); err == nil && log.Size() > 0 {
		info, err := os.Stat(path)
		if err == nil && info.Size() > 0 {
			s.Size, s.hasLog = info.Size()+log.Size(), true
			return s, nil
		}
	}

	var err error
	s.File, s.Close, err = backup.Open(path)
	if err != nil {
		return nil, s.blame(err)
	}
	return s, nil
}

func openDatabase(url string) (*Source, error) {
	if _, err := sqldb.ConnConfig(url); err != nil {
		return nil, fmt.Errorf("the URL of the recovered database: %w", err)
	}

	file := &backup.File{Postgres: true}
	return &Source{File: file, Close: func() {}, path: daemon.WithoutPassword(url), url: url}, nil
}

// isIn reports whether this is the database of a data directory.
func (s *Source) isIn(data string) bool {
	source, _ := os.Stat(s.path) // nil is the same as no other file
	present, _ := os.Stat(filepath.Join(data, daemon.DatabaseFile))
	return os.SameFile(source, present)
}

// blame names the backup in an error. It returns nil for nil.
func (s *Source) blame(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot restore %s: %w", s.path, err)
}
