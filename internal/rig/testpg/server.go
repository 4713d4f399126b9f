package testpg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/sys/subprocess"
)

// Errors of Start and of the methods of Server.
var (
	ErrNoPostgres = errors.New("no PostgreSQL server programs found: install them (Debian: apt-get install postgresql), " +
		"or name the folder that has initdb and postgres in OTPD_PG_BIN")
	ErrRunning = errors.New("the server is running")
	ErrStopped = errors.New("the server is stopped")
)

const (
	// pollEvery is how often a starting server is checked.
	pollEvery = 10 * time.Millisecond
	// stopGrace is how long a server may take to end after SIGQUIT before it is killed.
	stopGrace = 10 * time.Second
	// logTail is how many bytes of the server's log are shown if it does not start.
	logTail = 2000
)

// Option configures Start.
type Option func(*Server)

// WithFsync makes the server flush every commit to disk. Without it, killing the server still loses nothing, because the kernel
// has the data. Only a crash of the machine would.
func WithFsync() Option {
	return func(s *Server) { s.fsync = true }
}

// WithPort makes the server listen on a port of 127.0.0.1, too.
func WithPort(port string) Option {
	return func(s *Server) { s.port = port }
}

// Server is one PostgreSQL server. Its methods must not be called concurrently.
type Server struct {
	// Set by Start, then read-only.
	bin   string      // directory of initdb and postgres
	dir   string      // everything the server has: data/, log, socket
	owner *credential // the user that the server runs as; nil: that of this process
	fsync bool
	port  string // empty: it listens only on its socket
	watch *watchdog

	primary *Server // of a replica

	process *subprocess.Process // nil while the server is not running
	stopped bool
}

// Start starts a new, empty server and waits until it answers. ctx limits only the start. The caller calls Stop at the end.
func Start(ctx context.Context, options ...Option) (*Server, error) {
	s := &Server{}
	for _, option := range options {
		option(s)
	}
	if err := s.prepare(ctx); err != nil {
		return nil, fmt.Errorf("testpg: start: %w", errors.Join(err, s.cleanUp()))
	}
	if err := s.launch(ctx); err != nil {
		return nil, fmt.Errorf("testpg: start: %w", errors.Join(err, s.Stop()))
	}
	return s, nil
}

// prepare finds the programs, makes the directory with its watchdog, and runs initdb.
func (s *Server) prepare(ctx context.Context) (err error) {
	if s.bin, err = findPrograms(); err != nil {
		return err
	}
	if s.owner, err = serverUser(); err != nil {
		return err
	}
	if s.dir, err = makeDir(s.owner); err != nil {
		return err
	}
	if s.watch, err = startWatchdog(s.dir); err != nil {
		return err
	}
	if s.primary != nil {
		return s.copyPrimary(ctx)
	}
	initdb := s.command(exec.CommandContext(ctx, filepath.Join(s.bin, "initdb"),
		"--pgdata", s.dataDir(), "--username", "postgres", "--auth", "trust", "--encoding", "UTF8", "--no-locale", "--no-sync"))
	if out, err := initdb.CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w: %s", err, bytes.TrimSpace(out))
	}
	return s.guard()
}

// Guarded is the name of the only role that needs a password. Tests that use it create it.
const Guarded = "guarded"

// Own makes the server's user the owner of a directory.
func (s *Server) Own(dir string) error {
	if s.owner == nil {
		return nil
	}
	return os.Chown(dir, int(s.owner.uid), int(s.owner.gid))
}

// guard makes the server ask Guarded for its password. Of several matching lines in the file, the first counts.
func (s *Server) guard() error {
	path := filepath.Join(s.dataDir(), "pg_hba.conf")
	rest, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, append([]byte("local all "+Guarded+" scram-sha-256\n"), rest...), 0o600)
}

// command runs cmd as the server's user, in the server's directory, in a process group of its own. So a signal from the terminal
// reaches only the tests, which stop the server.
func (s *Server) command(cmd *exec.Cmd) *exec.Cmd {
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC", "HOME=" + s.dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if s.owner != nil {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: s.owner.uid, Gid: s.owner.gid}
	}
	return cmd
}

func (s *Server) dataDir() string { return filepath.Join(s.dir, "data") }

// launch starts the server process and waits until it answers.
func (s *Server) launch(ctx context.Context) error {
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	fsync := "off"
	if s.fsync {
		fsync = "on"
	}
	cmd := s.command(exec.Command(filepath.Join(s.bin, "postgres"), "-D", s.dataDir(),
		"-c", "listen_addresses=", "-c", "unix_socket_directories="+s.dir, "-c", "unix_socket_permissions=0777",
		"-c", "fsync="+fsync, "-c", "full_page_writes="+fsync,
		"-c", "shared_buffers=16MB", "-c", "max_connections=100", "-c", "max_wal_size=128MB", "-c", "autovacuum=off"))
	if s.port != "" {
		cmd.Args = append(cmd.Args, "-c", "listen_addresses=127.0.0.1", "-c", "port="+s.port)
	}
	cmd.Stdout, cmd.Stderr = log, log
	process, err := subprocess.Start(cmd)
	if err != nil {
		return err
	}
	s.process = process
	return s.waitReady(ctx, s.URL(), process.Done)
}

// waitReady waits until the server accepts a connection at one of its addresses.
func (s *Server) waitReady(ctx context.Context, address string, ended <-chan struct{}) error {
	for {
		conn, err := pgx.Connect(ctx, address)
		if err == nil {
			return conn.Close(ctx)
		}
		select {
		case <-time.After(pollEvery):
		case <-ended:
			s.process = nil
			return fmt.Errorf("postgres ended: %s", s.logTail())
		case <-ctx.Done():
			return fmt.Errorf("%w: %w: %s", ctx.Err(), err, s.logTail())
		}
	}
}

func (s *Server) logTail() []byte {
	text, err := os.ReadFile(filepath.Join(s.dir, "log"))
	if err != nil {
		return []byte(err.Error())
	}
	return bytes.TrimSpace(text[max(0, len(text)-logTail):])
}

// URL returns the address of the database "postgres" for the superuser.
func (s *Server) URL() string { return s.urlOf("postgres") }

func (s *Server) urlOf(database string) string {
	u := url.URL{Scheme: "postgres", Path: "/" + database}
	query := url.Values{"host": {s.dir}, "user": {"postgres"}}
	if s.port != "" { // it is a part of the socket's name
		query.Set("port", s.port)
	}
	u.RawQuery = query.Encode()
	return u.String()
}

// Kill kills the server and all its processes, like a crash, and waits until they are gone. The data stay for Restart.
func (s *Server) Kill() error {
	if s.process == nil {
		return fmt.Errorf("testpg: kill: %w", ErrStopped)
	}
	s.signal(syscall.SIGSTOP) // so that it starts no more children
	children := childrenOf(s.process.Cmd.Process.Pid)
	for _, pid := range children {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it fails only if the process has ended
	}
	s.signal(syscall.SIGKILL)
	<-s.process.Done
	s.process = nil
	waitGone(children)
	return nil
}

// Hang stops the server and all its processes: connections stay open, and nothing is answered any more. Kill ends it.
func (s *Server) Hang() error {
	if s.process == nil {
		return fmt.Errorf("testpg: hang: %w", ErrStopped)
	}
	s.signal(syscall.SIGSTOP) // so that it starts no more children
	for _, pid := range childrenOf(s.process.Cmd.Process.Pid) {
		_ = syscall.Kill(pid, syscall.SIGSTOP) // it fails only if the process has ended
	}
	return nil
}

// Resume lets a server go on after Hang.
func (s *Server) Resume() error {
	if s.process == nil {
		return fmt.Errorf("testpg: resume: %w", ErrStopped)
	}
	for _, pid := range childrenOf(s.process.Cmd.Process.Pid) {
		_ = syscall.Kill(pid, syscall.SIGCONT) // it fails only if the process has ended
	}
	s.signal(syscall.SIGCONT)
	return nil
}

// signal sends a signal to the server's main process.
func (s *Server) signal(sig syscall.Signal) {
	_ = s.process.Cmd.Process.Signal(sig) // it fails only if the process has ended, which Done reports
}

// ResetXID makes a killed server continue with another transaction id (pg_resetwal). Changes since the last checkpoint are lost.
func (s *Server) ResetXID(ctx context.Context, next uint32) error {
	if s.process != nil {
		return fmt.Errorf("testpg: reset: %w", ErrRunning)
	}
	if err := os.Remove(filepath.Join(s.dataDir(), "postmaster.pid")); err != nil { // its presence means a running server
		return fmt.Errorf("testpg: reset: %w", err)
	}
	cmd := s.command(exec.CommandContext(ctx, filepath.Join(s.bin, "pg_resetwal"), "-f", "-x", strconv.Itoa(int(next)), "-D", s.dataDir()))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("testpg: reset: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

// Standby is Restart for a server that takes no writes from now on: it waits for those of a primary, of which there is none.
func (s *Server) Standby(ctx context.Context) error {
	path := filepath.Join(s.dataDir(), "standby.signal")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), s.Own(path)); err != nil {
		return fmt.Errorf("testpg: standby: %w", err)
	}
	return s.Restart(ctx)
}

// Restart starts the server again after Kill, with its data. PostgreSQL refuses while an old process still exists; then Restart
// tries again.
func (s *Server) Restart(ctx context.Context) error {
	if s.stopped {
		return fmt.Errorf("testpg: restart: %w", ErrStopped)
	}
	if s.process != nil {
		return fmt.Errorf("testpg: restart: %w", ErrRunning)
	}
	for {
		err := s.launch(ctx)
		if err == nil {
			return nil
		}
		if s.process != nil { // it runs but does not answer
			return fmt.Errorf("testpg: restart: %w", err)
		}
		if !sleep.For(ctx, pollEvery) {
			return fmt.Errorf("testpg: restart: %w: %w", ctx.Err(), err)
		}
	}
}

// Stop ends the server and removes its directory. It may be called again.
func (s *Server) Stop() error {
	if s.stopped {
		return nil
	}
	s.stopped = true
	if s.process != nil {
		s.signal(syscall.SIGQUIT) // immediate shutdown: no data are needed
		_ = s.process.Wait(stopGrace)
		s.process = nil
	}
	if err := s.cleanUp(); err != nil {
		return fmt.Errorf("testpg: stop: %w", err)
	}
	return nil
}

// cleanUp removes the directory, by the watchdog if there is one.
func (s *Server) cleanUp() error {
	if s.watch != nil {
		return s.watch.end()
	}
	if s.dir == "" {
		return nil
	}
	return os.RemoveAll(s.dir)
}

// watchScript waits until its standard input ends, which happens when the process at the other end closes it or dies. Then it
// ends the server of directory $1, if one is running, and removes the directory. It recognises the server by its working
// directory, which is its data directory, so that another process with the same number is not killed. A killed server leaves its
// lock file, whose seventh line ends with the number of its System V shared memory segment. That is removed, too.
const watchScript = `
trap '' HUP INT QUIT TERM
read -r _
tries=0
while [ "$tries" -lt 500 ]; do
	pid=$(head -n 1 "$1/data/postmaster.pid" 2>/dev/null) || break
	[ -n "$pid" ] && [ "$(readlink "/proc/$pid/cwd")" = "$1/data" ] || break
	if [ "$tries" -lt 250 ]; then kill -QUIT "$pid"; else kill -KILL "$pid"; fi
	tries=$((tries + 1))
	sleep 0.02
done
segment=$(sed -n '7s/.* //p' "$1/data/postmaster.pid" 2>/dev/null)
[ -z "$segment" ] || ipcrm -m "$segment" 2>/dev/null
rm -rf -- "$1" || { sleep 0.2; rm -rf -- "$1"; }
`

// watchdog is a shell in a process group of its own that cleans up a server's directory.
type watchdog struct {
	shell *exec.Cmd
	held  io.WriteCloser // the pipe whose end the shell waits for
}

func startWatchdog(dir string) (*watchdog, error) {
	shell := exec.Command("/bin/sh", "-c", watchScript, "otpd-pg-watchdog", dir)
	shell.Dir = "/"
	shell.Env = []string{"PATH=" + os.Getenv("PATH")}
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	held, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := shell.Start(); err != nil {
		return nil, fmt.Errorf("start watchdog: %w", err)
	}
	return &watchdog{shell: shell, held: held}, nil
}

// end makes the watchdog clean up, and waits until it has.
func (w *watchdog) end() error {
	if err := w.held.Close(); err != nil {
		return err
	}
	return w.shell.Wait()
}
