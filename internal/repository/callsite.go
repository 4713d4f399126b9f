package repository

import (
	"fmt"
	"runtime"
	"strings"
)

// callStack is the top of a stack, which is much cheaper to take than to resolve. It is deep enough to reach from the
// repository, through package ai, to the game.
type callStack [8]uintptr

// callers returns the stack of its caller.
func callers() (c callStack) {
	runtime.Callers(2, c[:])
	return c
}

// gameLine returns FILE:LINE of the game's call that has led to the stack. Unlike a program counter, that is the same
// wherever the compiler has inlined the call.
func (c callStack) gameLine() string {
	frames := runtime.CallersFrames(c[:])
	for {
		f, more := frames.Next()
		own := dispatcher.MatchString(f.Function) || strings.HasPrefix(f.Function, "github.com/otpd/otpd/ai.")
		if !more || !own || strings.HasSuffix(f.File, "_test.go") {
			return fmt.Sprintf("%s:%d", f.File, f.Line)
		}
	}
}
