package testpg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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

// ErrNoPgBouncer says that a test needs PgBouncer.
var ErrNoPgBouncer = errors.New("no pgbouncer found: install it (Debian: apt-get install pgbouncer)")

// poolerConfig configures PgBouncer in transaction mode, with so few connections that clients share them.
const poolerConfig = `[databases]
* = host=%s user=postgres
[pgbouncer]
listen_addr =
listen_port = 5432
unix_socket_dir = %s
unix_socket_mode = 0777
auth_type = any
pool_mode = transaction
default_pool_size = 3
`

// poolerScript runs the program $1 with the configuration $2 in the directory $3 until its standard input ends.
const poolerScript = `
"$1" "$2" > "$3/log" 2>&1 < /dev/null &
read -r _
kill -KILL $!
rm -rf -- "$3"
`

// Pooled returns another address for a database of URL: through a PgBouncer that runs each transaction on any free connection. It
// ends with the test. settings are further lines for its configuration.
func Pooled(t test, address string, settings ...string) string {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer" // which is not in everybody's PATH
	}
	if !isProgram(program) {
		t.Fatal(ErrNoPgBouncer)
	}
	pooled, err := startPooler(t, program, address, settings)
	if err != nil {
		t.Fatalf("testpg: pooled: %v", err)
	}
	return pooled
}

func startPooler(t test, program, address string, settings []string) (pooled string, err error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", err
	}
	s := &Server{}
	if s.owner, err = serverUser(); err != nil {
		return "", err
	}
	if s.dir, err = makeDir(s.owner); err != nil {
		return "", err
	}
	query := u.Query()
	file := filepath.Join(s.dir, "pgbouncer.ini")
	config := fmt.Sprintf(poolerConfig, query.Get("host"), s.dir) + strings.Join(settings, "\n")
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		return "", errors.Join(err, s.cleanUp())
	}
	cmd := s.command(exec.Command("/bin/sh", "-c", poolerScript, "otpd-pgbouncer", program, file, s.dir))
	held, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", errors.Join(err, s.cleanUp())
	}
	t.Cleanup(func() {
		if err := errors.Join(held.Close(), cmd.Wait()); err != nil {
			t.Error(err)
		}
	})
	query.Set("host", s.dir)
	u.RawQuery = query.Encode()
	ctx, cancel := context.WithTimeout(context.Background(), startLimit)
	defer cancel()
	return u.String(), s.waitReady(ctx, u.String(), nil)
}
