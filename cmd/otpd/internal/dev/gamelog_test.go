package dev

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRepeatedErrorsDoNotFloodTheTerminal(t *testing.T) {
	var out strings.Builder
	var now time.Time
	log := &gameLog{out: &out, page: newPage(), now: func() time.Time { return now }}
	for step := range 15 * 30 {
		now = now.Add(time.Second / 30)
		at := now.Format(time.TimeOnly)
		fmt.Fprintf(log, "%s ERR failed handler=OnStick do=#%d err=\"handler panicked: boom, in f (a.go:1), called by g (a.go:2)\"\n", at, step%2)
		fmt.Fprintf(log, "%s ERR failed handler=OnJump err=tired\n", at)
		fmt.Fprintf(log, "%s WRN lease not renewed self=#1\n", at)
		fmt.Fprintf(log, "%s INF node joined game=cave self=#1\n", at)
		fmt.Fprintln(log, "the game's own line")
	}
	for text, count := range map[string]int{"OnStick": 2, "OnJump": 2, "repeats": 4, "lease": 0, "joined": 0, "own line": 15 * 30} {
		require.Equal(t, count, strings.Count(out.String(), text), text)
	}
	_, _, problem := log.page.state()
	require.Equal(t, "A handler panicked: boom, in f (a.go:1)\n  called by g (a.go:2)", problem)
}
