package migration

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/otpd/otpd/do"
)

// Step is migrate.Step.
type Step struct {
	Number int
	Class  string
	Run    func(*StepRow) error
}

// Steps are those of a game, with consecutive numbers.
type Steps []Step

// maxStep keeps the numbers within what a schema's text can have.
const maxStep = 1<<31 - 1

// Register checks the steps, and keeps them in the registry that has their classes.
func (steps Steps) Register(r *do.Registry) error {
	if r.Steps() != nil {
		return errors.New("the registry has steps already: pass all of them in one call")
	}
	if len(steps) == 0 {
		return nil
	}
	for i, s := range steps {
		switch {
		case s.Number < 1 || s.Number > maxStep:
			return fmt.Errorf("a step has the number %d: count them from 1", s.Number)
		case i > 0 && s.Number != steps[i-1].Number+1:
			return fmt.Errorf("step %d follows step %d: list them in order, without gaps", s.Number, steps[i-1].Number)
		case (s.Class == "") != (s.Run == nil):
			return fmt.Errorf("step %d needs both Class and Run", s.Number)
		case s.Class != "" && r.Schema().Class(s.Class) == nil:
			return fmt.Errorf("step %d: there is no class %q: use its present name, and register it before the steps", s.Number, s.Class)
		}
	}
	r.SetSteps(steps[len(steps)-1].Number, steps)
	return nil
}

// StepsOf returns the steps of a game.
func StepsOf(r *do.Registry) Steps {
	steps, _ := r.Steps().(Steps)
	return steps
}

// ErrSteps is wrapped by the refusal of a schema whose steps have not run, and cannot run here.
var ErrSteps = errors.New("only the game's own program can run its steps")

// PendingSteps says which steps of an offered schema have not run in a cluster, or returns "".
func PendingSteps(have, offered *do.Schema) string {
	if have == nil || offered.Step() <= have.Step() {
		return ""
	}
	return stepRange(have.Step(), offered.Step()) + " not run yet"
}

// LaterSteps returns a warning if a cluster has run steps that an offered schema does not know, or "".
func LaterSteps(have, offered *do.Schema) string {
	if have == nil || offered.Step() >= have.Step() {
		return ""
	}
	return stepRange(offered.Step(), have.Step()) + " converted the data for a later release. Steps are not undone, and do not run again for what this release stores"
}

// stepRange begins a sentence about the steps after one, up to another.
func stepRange(after, last int) string {
	if last == after+1 {
		return fmt.Sprintf("step %d has", last)
	}
	return fmt.Sprintf("steps %d to %d have", after+1, last)
}

// hook returns what runs the steps between two schemas, nil if there are none.
func (steps Steps) hook(have, offered *do.Schema) (*Hook, error) {
	pending := PendingSteps(have, offered)
	switch {
	case pending == "":
		return nil, nil
	case len(steps) == 0 || steps[len(steps)-1].Number != offered.Step():
		return nil, fmt.Errorf("%s, and %w: run the same command with that program, as in: mygame migrate up --replace", pending, ErrSteps)
	case steps[0].Number > have.Step()+1:
		return nil, fmt.Errorf("%s not run yet, and the game begins with step %d: first migrate with a release that has the earlier ones",
			stepRange(have.Step(), steps[0].Number-1), steps[0].Number)
	}
	r := &runner{steps: steps[have.Step()+1-steps[0].Number:]}
	return &Hook{Edit: r.edit, Sees: func(_, to *do.Class) bool {
		return slices.ContainsFunc(r.steps, func(s Step) bool { return s.isFor(to) })
	}}, nil
}

func (s *Step) isFor(class *do.Class) bool {
	return class.Name() == s.Class || slices.ContainsFunc(class.Ancestors(), func(c *do.Class) bool { return c.Name() == s.Class })
}

// runner runs the pending steps of one migration.
type runner struct {
	steps Steps
	types goTypes
}

func (r *runner) edit(row *Row) error {
	sr := &StepRow{row: row, types: &r.types}
	for i := range r.steps {
		if s := &r.steps[i]; s.isFor(row.To) {
			if err := sr.run(s); err != nil {
				return fmt.Errorf("step %d: %w", s.Number, err)
			}
		}
	}
	for _, v := range row.Values {
		if f := row.To.FieldByName(v.Name); v.Step != 0 && (f == nil || f.Kind != do.FieldState) && slices.Contains(sr.unread, v.Name) {
			return fmt.Errorf("step %d has set %s, but the class has no such field, and no later step gets or deletes it", v.Step, v.Name)
		}
	}
	return nil
}

// run runs one step. A panic is the game's, and must not end a daemon or leave a transaction open.
func (r *StepRow) run(s *Step) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	r.step = s.Number
	if err := s.Run(r); err != nil {
		return err
	}
	return r.failed
}
