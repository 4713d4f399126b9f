package dev

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
)

// repeatEvery is how often an error is printed at most. A mistake in the handler of an input fails at each step of each player.
const repeatEvery = 10 * time.Second

// maxErrors is how many different errors a gameLog remembers.
const maxErrors = 100

var (
	// busLog matches the lines in which the game reports joining and leaving the bus. Each save would print several.
	busLog   = regexp.MustCompile(`^\S+ (INF (node \w+|ai: rejoined the cluster) self=|WRN (lease not renewed |ai: the link to the daemon is gone))`)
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
	if !g.debug && busLog.Match(line) {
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
