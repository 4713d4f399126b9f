package aicore

import (
	"fmt"
	"regexp"
	"runtime"
)

// library matches the functions between the game's code and the repository. The compiler names the iterator of
// ai.List after the function into which it has inlined it.
var library = regexp.MustCompile(
	`^github\.com/otpd/otpd/(ai(/boards|/groups|/jobs)?|do|internal/class/\w+|` +
		`internal/repository(/\w+core|/aicore/(courier|scorekeeper))?)\.|\.List\[.*\]\.(func)?\d+$`,
)

// gameLine returns FILE:LINE of the game's innermost call on a stack, or "" if there is none. Unlike a program counter,
// that is the same wherever the compiler has inlined the call.
func gameLine(callers []uintptr) string {
	frames := runtime.CallersFrames(callers)
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if f.File != "" && !library.MatchString(f.Function) && !dispatcher.MatchString(f.Function) {
			return fmt.Sprintf("%s:%d", f.File, f.Line)
		}
	}
	return ""
}

// atGameLine returns " at FILE:LINE" for the game's call that has led here, or "" if that is not on the stack.
func atGameLine() string {
	var callers [maxFrames]uintptr
	line := gameLine(callers[:runtime.Callers(2, callers[:])])
	if line == "" {
		return ""
	}
	return " at " + line
}
