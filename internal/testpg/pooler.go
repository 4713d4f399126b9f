package testpg

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
)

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
// ends with the test.
func Pooled(t test, address string) string {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer" // which is not in everybody's PATH
	}
	if !isProgram(program) {
		t.Fatal(ErrNoPgBouncer)
	}
	pooled, err := startPooler(t, program, address)
	if err != nil {
		t.Fatalf("testpg: pooled: %v", err)
	}
	return pooled
}

func startPooler(t test, program, address string) (pooled string, err error) {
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
	if err := os.WriteFile(file, fmt.Appendf(nil, poolerConfig, query.Get("host"), s.dir), 0o644); err != nil {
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
