package testpg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"
)

// Replica starts an asynchronous streaming replica of a running server, with all that it has now. The replica ends with the test.
func (s *Server) Replica(t test) *Server {
	t.Helper()
	return Own(t, func(r *Server) { r.primary = s })
}

// copyPrimary fills the data directory of a replica.
func (s *Server) copyPrimary(ctx context.Context) error {
	backup := s.command(exec.CommandContext(ctx, filepath.Join(s.bin, "pg_basebackup"), "--pgdata", s.dataDir(),
		"--host", s.primary.dir, "--username", "postgres", "--write-recovery-conf", "--checkpoint", "fast", "--no-sync"))
	if out, err := backup.CombinedOutput(); err != nil {
		return fmt.Errorf("pg_basebackup: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

// Detach makes a replica fall behind for good: it has what its primary has committed so far, and receives nothing after Detach has
// returned.
func (s *Server) Detach(ctx context.Context) error {
	var written string
	err := s.primary.value(ctx, "SELECT pg_current_wal_flush_lsn()::text", &written)
	if err == nil {
		err = s.until(ctx, "SELECT pg_last_wal_replay_lsn() >= '"+written+"'")
	}
	if err == nil {
		err = errors.Join(s.exec(ctx, "ALTER SYSTEM SET primary_conninfo = ''"), s.exec(ctx, "SELECT pg_reload_conf()"),
			s.until(ctx, "SELECT current_setting('primary_conninfo') = '' AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver)"))
	}
	if err != nil {
		return fmt.Errorf("testpg: detach: %w", err)
	}
	return nil
}

// Promote makes a replica take writes. Its primary keeps running unless the caller kills it.
func (s *Server) Promote(ctx context.Context) error {
	if err := s.until(ctx, "SELECT NOT pg_is_in_recovery() OR pg_promote()"); err != nil {
		return fmt.Errorf("testpg: promote: %w", err)
	}
	return nil
}

// FailoverURL returns the address of the database "postgres" on whichever of a replica and its primary takes writes.
func (s *Server) FailoverURL() string {
	return "postgres:///postgres?" + url.Values{"host": {s.primary.dir + "," + s.dir}, "user": {"postgres"}}.Encode()
}

func (s *Server) value(ctx context.Context, query string, into any) error {
	conn, err := pgx.Connect(ctx, s.URL())
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return conn.QueryRow(ctx, query).Scan(into)
}

// until waits until a query returns true.
func (s *Server) until(ctx context.Context, query string) error {
	for {
		var done bool
		if err := s.value(ctx, query, &done); err != nil || done {
			return err
		}
		time.Sleep(pollEvery)
	}
}
