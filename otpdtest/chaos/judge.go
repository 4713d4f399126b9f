package chaos

import (
	"context"
	"errors"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/otpdtest/internal/control"
	"github.com/otpd/otpd/wire"
)

// transientErrors are the errors without a code that faults cause in a correct game. The old process of an update gets
// ErrRole if the daemon restarts before that process has handed over its role.
var transientErrors = []error{
	loop.ErrClosed, repository.ErrRestarted, loop.ErrUnanswered, ai.ErrRole,
	context.Canceled, context.DeadlineExceeded,
}

// isTransientCode reports whether faults cause a code in a correct game. It differs from Code.Temporary in two ways.
func isTransientCode(c wire.Code) bool {
	switch c {
	case wire.CodeGone, wire.CodeNoAI, wire.CodeNoOwner: // faults end sessions and processes, with their objects
		return true
	case wire.CodeEpoch, wire.CodeReadOnly, wire.CodeDiskFull, wire.CodeDBError: // no fault causes these
		return false
	}
	return c.Temporary()
}

// transientAdvice has parts of the advice that a stalled database or a killed process causes. It has no error.
var transientAdvice = []string{
	"later changes and handlers wait, too",
	"the game is overloaded, and refuses calls",
	"waits, because no running process has a method",
}

// digits matches the numbers and ids in a line, which change when steps are left out.
var digits = regexp.MustCompile(`[0-9][-0-9a-f]*`)

func isTransient(err error) bool {
	return wire.HasCode(err, isTransientCode) ||
		slices.ContainsFunc(transientErrors, func(target error) bool { return errors.Is(err, target) })
}

func isTransientAdvice(text string) bool {
	return slices.ContainsFunc(transientAdvice, func(part string) bool { return strings.Contains(text, part) })
}

// judge decides which warnings and errors in the log fail a trial. Any goroutine may log.
type judge struct {
	t   *trial
	cfg *config

	mu     sync.Mutex
	faults bool            // a fault may still have effects. Guarded by mu.
	killed map[string]bool // by the names of processes. Guarded by mu.
}

func (j *judge) expectFaults(on bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.faults = on
}

func (j *judge) noteKilled(process string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.killed[process] = true
}

func (j *judge) isKilled(process string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.killed[process]
}

func (j *judge) read(line control.Line) {
	// The handlers of a killed process still unwind here, which they would not in production.
	if j.isKilled(line.Who) || j.cfg.allows(line.Text) || j.causedByFault(line) || causedByHaste(line) {
		return
	}
	j.t.fail(digits.ReplaceAllString(line.Record.Message, ""), line.Who+" has logged: "+line.Text)
}

func (j *judge) causedByFault(line control.Line) bool {
	j.mu.Lock()
	defer j.mu.Unlock()

	err := errorOf(line.Record)
	if !j.faults || errors.Is(err, repository.ErrPanic) {
		return false
	}

	return isTransient(err) || isTransientAdvice(line.Record.Message)
}

// causedByHaste reports whether a client has logged the refusal of an event or a change that came too fast, or too
// late for its object. A call would have returned that error to its action.
func causedByHaste(line control.Line) bool {
	err := errorOf(line.Record)
	return line.Record.Message == "client" && (errors.Is(err, wire.CodeRate) || errors.Is(err, wire.CodeNoObject))
}

// errorOf returns the first error among the attributes of a record, or nil.
func errorOf(record slog.Record) error {
	for attr := range record.Attrs {
		if err, ok := attr.Value.Any().(error); ok {
			return err
		}
	}
	return nil
}
