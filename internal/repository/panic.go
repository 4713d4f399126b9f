package repository

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
)

// maxFrames is how much of a panic's stack is reported.
const maxFrames = 32

// dispatcher matches the functions between the start of a goroutine and the game's code.
var dispatcher = regexp.MustCompile(`^(runtime|reflect|iter|github\.com/otpd/otpd/(do|internal/repository(/\w+core)?))\.`)

// panicked makes an error of a recovered panic, with the stack from the panic down to the handler. It is one line, because logs escape
// line breaks. The deferred function that has recovered must call it.
func panicked(p any) error {
	var callers [maxFrames]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers[:])])
	var stack []string
	needed := 0
	for more := true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); len(stack) == 0 && strings.HasPrefix(f.Function, "runtime.") {
			continue
		}
		if stack = append(stack, fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line)); !dispatcher.MatchString(f.Function) {
			needed = len(stack)
		}
	}
	if needed > 0 { // else the panic is otpd's own
		stack = stack[:needed]
	}
	return fmt.Errorf("%w: %v, in %s", ErrPanic, p, strings.Join(stack, ", called by "))
}
