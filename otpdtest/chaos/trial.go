package chaos

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
)

// failure is the first thing that has gone wrong in a world.
type failure struct {
	kind string // has no ids or amounts: shrinking keeps only steps that fail with the same kind
	text string
}

// noReason is the text of Fail and FailNow.
const noReason = "the check has failed"

// trial is the testing.TB of one world and its checks. It records a failure, so that the real test can shrink it.
type trial struct {
	testing.TB

	mu       sync.Mutex
	failure  *failure // Guarded by mu.
	log      []string // Guarded by mu.
	cleanups []func() // Guarded by mu.
	checking bool     // Test.Check runs, all of whose errors are kept. Guarded by mu.
}

// run calls f and then the cleanups, each on a goroutine that FailNow can end.
func (t *trial) run(f func()) {
	t.isolate(f)
	for _, cleanup := range slices.Backward(t.cleanups) {
		t.isolate(cleanup)
	}
}

func (t *trial) isolate(f func()) {
	done := make(chan bool)
	go func() {
		returned := false
		defer func() { done <- returned }()
		defer t.catchPanic()

		f()
		returned = true
	}()

	if returned := <-done; !returned {
		t.fail("exit", "a function has ended the outer test: let actions return errors, and Check use its own t")
	}
}

// catchPanic, when deferred, turns a panic into a failure, which is then reported with its seed.
func (t *trial) catchPanic() {
	if value := recover(); value != nil {
		t.fail("panic", fmt.Sprintf("panic: %v\n\n%s", value, debug.Stack()))
	}
}

func (t *trial) fail(kind, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.failure == nil {
		t.failure = &failure{kind, text}
	} else if t.checking && text != noReason {
		t.failure.text += "\n" + text
	}
}

// check runs Test.Check.
func (t *trial) check(f func()) {
	set := func(checking bool) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.checking = checking
	}

	set(true)
	defer set(false)
	f()
}

// stop fails the trial, and ends it.
func (t *trial) stop(kind, format string, args ...any) {
	t.fail(kind, fmt.Sprintf(format, args...))
	runtime.Goexit()
}

func (t *trial) Helper() {}

func (t *trial) SkipNow() { t.stop("skip", "Check cannot skip the test: return from it instead") }

func (t *trial) Skip(...any) { t.SkipNow() }

func (t *trial) Skipf(string, ...any) { t.SkipNow() }

func (t *trial) Fail() { t.Errorf(noReason) }

func (t *trial) FailNow() { t.Fatalf(noReason) }

func (t *trial) Error(args ...any) { t.Errorf("%s", fmt.Sprintln(args...)) }

func (t *trial) Fatal(args ...any) { t.Fatalf("%s", fmt.Sprintln(args...)) }

func (t *trial) Errorf(format string, args ...any) { t.fail(callSite(), fmt.Sprintf(format, args...)) }

func (t *trial) Fatalf(format string, args ...any) { t.stop(callSite(), format, args...) }

// callSite tells one assertion of a check from another. It has the lines on the stack since the world's last call.
func callSite() string {
	var site strings.Builder

	callers := make([]uintptr, 16)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	for {
		frame, more := frames.Next()
		if !more || strings.Contains(strings.ToLower(frame.Function), ".(*world).") {
			return site.String()
		}
		fmt.Fprintln(&site, frame.File, frame.Line)
	}
}

func (t *trial) Failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure != nil
}

func (t *trial) Log(args ...any) { t.Logf("%s", fmt.Sprintln(args...)) }

func (t *trial) Logf(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.log = append(t.log, fmt.Sprintf(format, args...))
}

func (t *trial) Cleanup(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cleanups = append(t.cleanups, f)
}
