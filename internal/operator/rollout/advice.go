package rollout

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/stored/migration"
)

// Need is the effort of a deployment. Each includes the one before.
type Need int

// The needs.
const (
	Nothing   Need = iota // the new process takes over
	Migration             // migrate up, while the game runs
	Stop                  // a migration while no daemon runs
	Clients               // and new clients
)

func (n Need) String() string {
	return [...]string{"no migration", "a migration", "a stop", "a stop and new clients"}[n]
}

// Advice is what a deployment needs.
type Advice struct {
	Need  Need
	Flag  string   // of migrate up, with a space before it; or empty
	Notes []string // on the stored values
	// Schema is what such a migration is given: the next one, or for --grow the merged one.
	Schema *do.Schema
}

// Advise compares the schema that is deployed with the next one.
func Advise(deployed, next *do.Schema) (Advice, error) {
	a, err := need(deployed, next)
	if err != nil {
		return a, err
	}
	if pending := migration.Pending(deployed, next); pending != "" {
		a.Need, a.Flag, a.Notes = max(a.Need, Stop), " --replace", append(a.Notes, pending)
	}
	for _, change := range migration.LoadingChanges(deployed, next) {
		a.Need, a.Flag = max(a.Need, Stop), " --replace"
		if !slices.Contains(a.Notes, change) {
			a.Notes = append(a.Notes, change)
		}
	}
	if later := migration.LaterSteps(deployed, next); later != "" {
		a.Notes = append(a.Notes, later)
	}
	if a.Flag == " --replace" {
		a.Schema, a.Notes = next, append(a.Notes, atRisk(deployed, next)...)
	} else {
		a.Notes = append(a.Notes, tightened(deployed, next)...)
	}
	return a, nil
}

// need looks at the classes alone.
func need(deployed, next *do.Schema) (Advice, error) {
	next = evolve.Grow(next, deployed)
	if grown := database.Grown(deployed, next); grown != nil {
		return Advice{Need: Stop, Flag: " --grow", Schema: grown}, nil
	}
	merged, err := evolve.Merge(deployed, next)
	if err != nil {
		return Advice{Need: Clients, Flag: " --replace"}, nil
	}
	ctx, tables := context.Background(), database.NewMemory()
	if _, err := tables.SetSchema(ctx, 0, deployed); err != nil {
		return Advice{}, fmt.Errorf("the old schema: %w", err)
	}
	switch plan, err := tables.Plan(ctx, merged); {
	case err != nil:
		return Advice{}, fmt.Errorf("the new schema: %w", err)
	case len(plan.Destructive) > 0:
		return Advice{Need: Stop, Flag: " --replace"}, nil
	case len(plan.Additive) > 0:
		return Advice{Need: Migration}, nil
	}
	return Advice{}, nil
}

// tightened warns of stored fields with a tighter limit. Once it is deployed, no comparison of schemas shows it any more.
func tightened(deployed, next *do.Schema) (notes []string) {
	change, err := migration.New(deployed, evolve.WithStep(next, 0), migration.Options{})
	if err != nil {
		return []string{err.Error()}
	}
	for _, class := range change.Classes {
		for _, t := range class.Targets {
			f := t.Field
			if t.Moves() && f.Class == class.To && t.Source.Type.Bare().Equal(f.Type.Bare()) && !f.Type.Includes(t.Source.Type) {
				notes = append(notes, fmt.Sprintf("%s has a tighter limit: stored values beyond it stay, "+
					"until `migrate up --replace --tighten` resets them", f))
			}
		}
	}
	return notes
}

// atRisk names the fields whose values a migration sets aside, or may.
func atRisk(deployed, next *do.Schema) (notes []string) {
	change, err := migration.New(deployed, evolve.WithStep(next, 0), migration.Options{})
	if err != nil {
		return []string{err.Error()}
	}
	for _, class := range change.Classes {
		for _, s := range class.Sources {
			switch t := s.Target; {
			case t == nil:
				notes = append(notes, fmt.Sprintf("%s is removed: its values are set aside", s.Field))
			case s.InRow() && !t.InRow():
				notes = append(notes, fmt.Sprintf("%s is no longer stored: its values are set aside", s.Field))
			case !t.Keeps() && s.Type.Equal(t.Field.Type):
			case !t.Keeps():
				notes = append(notes, fmt.Sprintf("%s becomes %s: values are converted, and what does not fit is set aside", s.Field, t.Field.Type))
			}
		}
	}
	if hint := migration.Hint(deployed, next); hint != "" {
		notes = append(notes, hint[len(". "):])
	}
	var once []string // an inherited field is in each subclass
	for _, note := range notes {
		if !slices.Contains(once, note) {
			once = append(once, note)
		}
	}
	return once
}

// Lines returns the advice for people.
func (a Advice) Lines() []string {
	lines := []string{"the deployment needs " + a.Need.String()}
	switch a.Need {
	case Nothing:
		lines = append(lines, "  start the new release, then stop the old one")
	case Migration:
		lines = append(lines, "  run `mygame migrate up` while the old release runs, start the new one, then stop the old one")
	default:
		lines = append(lines, fmt.Sprintf("  preview it with `mygame migrate plan%s`, stop the daemon, run `mygame migrate up%[1]s`, and start the new release", a.Flag))
	}
	if a.Need == Clients {
		lines = append(lines, "  clients that were built with the old schema are refused: ship new ones")
	}
	for _, note := range a.Notes {
		lines = append(lines, "  "+note)
	}
	return lines
}
