package dev

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/otpd/otpd/internal/sys/subprocess"
)

// command prepares a process that Ctrl+C in the terminal does not reach, so that otpd dev can stop its parts in order. It is interrupted
// when ctx ends, and killed if that does not help.
func command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = subprocess.OwnGroup(syscall.SIGKILL)
	cmd.Cancel = func() error { return subprocess.Interrupt(cmd.Process) }
	cmd.WaitDelay = 2 * time.Second
	return cmd
}

// keptOutput is how many of a child's last bytes are kept for the page.
const keptOutput = 8 << 10

// child is a process that runs until it is stopped.
type child struct {
	*subprocess.Process
	out   io.Writer
	ready chan struct{} // closed when it has written a line with readyText
	done  chan struct{} // closed when it has ended, and its last line is passed on

	// Owned by Write, and readable once done is closed.
	readyText string // empty once it was seen
	partial   []byte // of a line
	tail      []byte
}

// startChild starts a process and copies its output to out. A failure to start is reported like an exit.
func startChild(cmd *exec.Cmd, out io.Writer, readyText string) *child {
	c := &child{out: out, readyText: readyText, ready: make(chan struct{}), done: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = c, c
	c.Process, _ = subprocess.Start(cmd)
	release := tether(cmd)
	go func() {
		<-c.Done
		release()
		c.pass(c.partial)
		close(c.done)
	}()
	return c
}

// tether ends a command's process if otpd dev is killed. A game that lived on would join the next otpd dev, and run
// its world with the old code.
func tether(cmd *exec.Cmd) (release func()) {
	if cmd.Process == nil {
		return func() {}
	}

	release, err := subprocess.Tether(cmd.Process)
	if err != nil {
		return func() {} // usually the process has ended already; if not, it is still stopped at an orderly exit
	}
	return release
}

// Write passes whole lines on, except for the one that says that the process is ready.
func (c *child) Write(p []byte) (int, error) {
	c.partial = append(c.partial, p...)
	for {
		end := bytes.IndexByte(c.partial, '\n') + 1
		if end == 0 && len(c.partial) < keptOutput {
			return len(p), nil
		}
		end = cmp.Or(end, len(c.partial))
		if line := c.partial[:end]; c.readyText != "" && bytes.Contains(line, []byte(c.readyText)) {
			c.readyText = ""
			close(c.ready)
		} else {
			c.pass(line)
		}
		c.partial = c.partial[end:]
	}
}

func (c *child) pass(line []byte) {
	_, _ = c.out.Write(line) // a closed terminal must not end the game
	c.tail = append(c.tail, line...)
	c.tail = c.tail[max(0, len(c.tail)-keptOutput):]
}

// output returns the last output of a process that is done.
func (c *child) output() string { return strings.TrimSpace(string(c.tail)) }

// status says how a process that is done has ended.
func (c *child) status() string {
	if c.Err == nil {
		return "exit status 0"
	}
	return c.Err.Error()
}

// stop interrupts the process, kills it after the timeout, and returns when it has ended.
func (c *child) stop(timeout time.Duration) {
	if !c.Ended() {
		_ = subprocess.Interrupt(c.Cmd.Process) // it may have just ended
	}
	_ = c.Wait(timeout) // see status
	<-c.done
}

// repeatEvery is how often an error is printed at most. A mistake in the handler of an input fails at each step of each player.
const repeatEvery = 10 * time.Second

// maxErrors is how many different errors a gameLog remembers.
const maxErrors = 100

var (
	// busLog matches the lines in which the game reports joining and leaving the bus. Each save would print several.
	busLog   = regexp.MustCompile(`^\S+ (INF (node \w+|ai: rejoined the cluster) (game=\S+ )?self=|WRN (lease not renewed |ai: the link to the daemon is gone))`)
	errorLog = regexp.MustCompile(`^\S+ ERR (.*)`)
	objectID = regexp.MustCompile(` do=\S+`)
	panicLog = regexp.MustCompile(`handler panicked: (.*)"`)
)

// gameLog takes the output of one process of the game in whole lines. It keeps the terminal readable, and shows panics on the page.
type gameLog struct {
	out   io.Writer
	page  *page
	debug bool // print everything
	now   func() time.Time

	travels bool // the world has another date

	// Owned by Write.
	printed map[string]*printedError // by text, without time and object
}

type printedError struct {
	at       time.Time
	repeated bool
}

func (g *gameLog) Write(line []byte) (int, error) {
	if failed := errorLog.FindSubmatch(line); failed != nil {
		if m := panicLog.FindSubmatch(line); m != nil {
			g.page.setProblem(fromHandler, "A handler panicked: "+strings.ReplaceAll(string(m[1]), ", called by ", "\n  called by "))
		}
		if !g.debug && g.repeats(objectID.ReplaceAllString(string(failed[1]), "")) {
			return len(line), nil
		}
	}
	if !g.debug && (busLog.Match(line) || (g.travels && clockLog.Match(line))) {
		return len(line), nil
	}
	return g.out.Write(line)
}

// repeats reports whether an error was printed a moment ago, and says so the first time.
func (g *gameLog) repeats(text string) bool {
	e := g.printed[text]
	if e == nil || g.now().Sub(e.at) >= repeatEvery {
		if g.printed == nil || len(g.printed) >= maxErrors {
			g.printed = map[string]*printedError{}
		}
		g.printed[text] = &printedError{at: g.now()}
		return false
	}
	if !e.repeated {
		e.repeated = true
		fmt.Fprintf(g.out, "An error above repeats. It is printed once in %v.\n", repeatEvery)
	}
	return true
}
