package tablestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/operator/sheet"
)

// Declared is a table that a game has registered.
type Declared interface {
	// Name returns the name by which operators know the table.
	Name() string
	// Check reads the stored form of a version. The error is a *sheet.Problems if the game cannot use it.
	Check(packed []byte) (*sheet.Sheet, error)
}

// DeclaredIn returns the tables of a game.
func DeclaredIn(r *do.Registry) (all []Declared) {
	for _, service := range binding.Services(r) {
		if table, ok := service.(Declared); ok {
			all = append(all, table)
		}
	}
	return all
}

// MisfitError says that a release of the game cannot use a version which is in force or waits.
type MisfitError struct {
	Table    string
	Version  int
	Problems *sheet.Problems
}

func (e *MisfitError) Error() string {
	return fmt.Sprintf("version %d of the table %s was pushed by an operator, and does not fit this release:\n%v\n"+
		"A column that is missing needs a default=, or was= if it was renamed. For anything else, push a corrected "+
		"version while the earlier release runs, or take this one back with: otpd table rollback %[2]s %[1]d",
		e.Version, e.Table, e.Problems)
}

// Misfit returns a *MisfitError if err has the problems of a version, and otherwise err.
func Misfit(table string, v Version, err error) error {
	if problems, ok := errors.AsType[*sheet.Problems](err); ok {
		return &MisfitError{table, v.Number, problems}
	}
	return err
}

// Review is what a release does to the pushed versions.
type Review struct {
	Kept       []string       // for each version that stays in force or waits, a sentence
	Misfits    []*MisfitError // with any of these, the release does not start
	Undeclared []string       // the tables with such versions that the release does not have
}

// Review checks the versions that are in force or wait at a time against the tables of a release.
func (s *Store) Review(ctx context.Context, tables []Declared, now time.Time) (r Review, _ error) {
	histories, err := s.Histories(ctx)
	if err != nil {
		return r, err
	}

	for _, h := range histories {
		pushed := slices.DeleteFunc(h.Since(now), func(v Version) bool { return v.Number == 0 })
		i := slices.IndexFunc(tables, func(t Declared) bool { return t.Name() == h.Table })
		if i < 0 {
			if len(pushed) > 0 {
				r.Undeclared = append(r.Undeclared, h.Table)
			}
			continue
		}

		for _, v := range pushed {
			if err := s.review(ctx, tables[i], v, &r); err != nil {
				return r, fmt.Errorf("table %s: %w", h.Table, err)
			}
		}
	}
	return r, nil
}

func (s *Store) review(ctx context.Context, table Declared, v Version, r *Review) error {
	packed, err := s.Packed(ctx, table.Name(), v)
	if err != nil {
		return err
	}

	read, err := table.Check(packed)
	if misfit, ok := errors.AsType[*MisfitError](Misfit(table.Name(), v, err)); ok {
		r.Misfits = append(r.Misfits, misfit)
		return nil
	}
	if err != nil {
		return err
	}

	subject := fmt.Sprintf("version %d of the table %s", v.Number, table.Name())
	r.Kept = append(r.Kept, subject+" fits, and takes the place of the game's file")
	if deviation := read.Deviation(); deviation != "" {
		r.Kept = append(r.Kept, "in "+subject+", "+deviation)
	}
	return nil
}
