package chaos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The most distinct texts that a tally keeps.
const (
	maxRefusals = 3 // of each action
	maxLogLines = 20
)

// tally sums up the worlds that have passed. Its maps are by the names of actions.
type tally struct {
	worlds    int
	tried     map[string]int
	succeeded map[string]int
	refusals  map[string][]string
	log       []string
}

func newTally() *tally {
	return &tally{tried: map[string]int{}, succeeded: map[string]int{}, refusals: map[string][]string{}}
}

func (t *tally) add(r result) {
	t.worlds++
	for _, line := range r.log {
		if !isTransientAdvice(line) {
			t.log = appendNew(t.log, line, maxLogLines)
		}
	}

	for _, e := range r.journal {
		for _, err := range e.outcomes {
			t.tried[e.action]++
			if err == nil {
				t.succeeded[e.action]++
			} else {
				t.refusals[e.action] = appendNew(t.refusals[e.action], err.Error(), maxRefusals)
			}
		}
	}
}

func appendNew(list []string, text string, limit int) []string {
	if len(list) == limit || slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

func (t *tally) summary(actions []string) string {
	lines := []string{fmt.Sprintf("chaos: worlds played: %d", t.worlds)}
	for _, name := range actions {
		lines = append(lines, fmt.Sprintf("%s: %d of %d succeeded", name, t.succeeded[name], t.tried[name]))
	}
	return strings.Join(append(lines, t.log...), "\n")
}

// checkSuccess returns an error if an action has never succeeded, since the checks then say nothing about it.
func (t *tally) checkSuccess(actions []string) error {
	var errs []error
	for _, name := range actions {
		switch {
		case t.tried[name] == 0:
			errs = append(errs, fmt.Errorf("chaos: the action %q was never tried: raise Test.Steps", name))
		case t.succeeded[name] == 0:
			errs = append(errs, fmt.Errorf("chaos: the action %q never succeeded in %d tries. Its first errors:\n\t%s",
				name, t.tried[name], strings.Join(t.refusals[name], "\n\t")))
		}
	}
	return errors.Join(errs...)
}
