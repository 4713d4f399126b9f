package main

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// output collects what a process writes.
type output struct {
	mu  sync.Mutex
	buf bytes.Buffer // Guarded by mu.
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
}

// process is a program that a test has started. It ends with the test at the latest.
type process struct {
	t         testing.TB
	cmd       *exec.Cmd
	out, errs output
	mark      string // an environment variable by which its children are found
	done      chan struct{}
	err       error // valid when done is closed

	longer time.Duration // than others it may take
}

// patience is how long to wait for a process, even for something quick, because other tests use the same processors.
const patience = 2 * time.Minute

// start runs a program with env added to the environment.
func start(t testing.TB, env []string, program string, args ...string) *process {
	t.Helper()
	p := &process{t: t, cmd: exec.Command(program, args...), mark: "OTPD_TEST_MARK=" + t.Name() + t.TempDir(), done: make(chan struct{})}
	p.cmd.Env = append(append(os.Environ(), env...), p.mark)
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.errs
	p.cmd.WaitDelay = 5 * time.Second // a remaining child would keep the pipes open
	require.NoError(t, p.cmd.Start())
	go func() {
		p.err = p.cmd.Wait()
		close(p.done)
	}()
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // it has usually ended already
		<-p.done
		noStacks(t, p.errs.String())
		if t.Failed() {
			t.Logf("%s:\n%s%s", p.cmd, &p.out, &p.errs)
		}
	})
	return p
}

// wait waits for the end of the process and returns its exit status.
func (p *process) wait() int {
	p.t.Helper()
	limit := time.NewTimer(patience + p.longer)
	defer limit.Stop()
	select {
	case <-p.done:
	case <-limit.C:
		_ = p.cmd.Process.Signal(syscall.SIGQUIT) // prints its stacks
		<-p.done
		require.Fail(p.t, "it does not end", "%s", p.errs.String())
	}
	return exitOf(p.err)
}

// succeeds waits for the end of the process, which must report no failure.
func (p *process) succeeds() *process {
	p.t.Helper()
	require.Zero(p.t, p.wait(), p.errs.String())
	return p
}

func (p *process) signal(s syscall.Signal) *process {
	p.t.Helper()
	require.NoError(p.t, p.cmd.Process.Signal(s))
	return p
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// kill kills the process like kill -9. It may have ended before.
func (p *process) kill() {
	_ = p.cmd.Process.Kill()
	<-p.done
}

// says waits until the process has written text on standard output or error.
func (p *process) says(text string) {
	p.t.Helper()
	p.until(func() bool { return strings.Contains(p.out.String()+p.errs.String(), text) }, "%q", text)
}

// until waits for a condition, and fails if the process ends before.
func (p *process) until(ok func() bool, what string, args ...any) {
	p.t.Helper()
	look, limit := time.NewTicker(5*time.Millisecond), time.NewTimer(patience+p.longer)
	defer look.Stop()
	defer limit.Stop()
	for !ok() {
		select {
		case <-look.C:
		case <-p.done:
			require.True(p.t, ok(), append([]any{"it has ended: " + what + "\n" + strings.ReplaceAll(p.errs.String(), "%", "%%")}, args...)...)
		case <-limit.C:
			require.Fail(p.t, "it takes too long", append([]any{what + "\n" + p.errs.String()}, args...)...)
		}
	}
}

// family returns the ids of the process and its children, as far as they are alive.
func (p *process) family() (pids []string) {
	environs, err := filepath.Glob("/proc/[0-9]*/environ")
	require.NoError(p.t, err)
	for _, path := range environs {
		env, err := os.ReadFile(path)
		if err == nil && bytes.Contains(env, []byte(p.mark)) {
			pids = append(pids, filepath.Base(filepath.Dir(path)))
		}
	}
	return pids
}

// file waits for a file in a data directory and returns its content.
func (p *process) file(path ...string) string {
	p.t.Helper()
	var text []byte
	p.until(func() bool {
		var err error
		text, err = os.ReadFile(filepath.Join(path...))
		return err == nil
	}, "%s", filepath.Join(path...))
	return strings.TrimSpace(string(text))
}

// page returns the status and the text of a page, or why there is none.
func page(url string) (status, text string) {
	resp, err := http.Get(url)
	if err != nil {
		return err.Error(), ""
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error(), ""
	}
	return resp.Status, string(b)
}

// get returns the text of a page that must be there.
func (p *process) get(url string) string {
	p.t.Helper()
	status, text := page(url)
	require.Equal(p.t, "200 OK", status, "%s: %s%s", url, text, &p.errs)
	return text
}

// leftBehind returns the files that a daemon should have removed from its data directory.
func leftBehind(t testing.TB, dir string) (left []string) {
	t.Helper()
	for _, pattern := range []string{"*.url*", "*.pin*", "*.addr*", "admin.key", "*.new", "record"} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		require.NoError(t, err)
		left = append(left, found...)
	}
	return left
}
