package belongings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/stored/scores"
)

// No game runs on a backup, so nobody can be asked what belongs to an account there. The operator names the fields by
// which the game's Belongings finds more rows, and is told which others there are.

// link is a field of one class that holds an id.
type link struct {
	class *do.Class
	field *do.Field
}

func isLink(f *do.Field) bool { return f != nil && isStored(f) && f.Type.Kind() == fields.KindID }

// Collect returns the belongings of an account by the default rule, and the rows that point to any of these by one of
// the fields in with, which are written CLASS.FIELD.
func (w *World) Collect(account do.ID, with []string) (*Set, error) {
	followed, err := w.links(with)
	if err != nil {
		return nil, err
	}

	var listed []*Row
	for _, class := range w.Schema.Classes() {
		if f := persist.AccountField(class); f != nil {
			rows, err := w.PointingTo(class, f, account)
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", class, err)
			}
			listed = append(listed, rows...)
		}
	}

	for {
		set, err := w.Complete(listed)
		if err != nil {
			return nil, err
		}

		listed = slices.Clip(set.Rows)
		for _, l := range followed {
			rows, err := w.unlisted(l, account, listed)
			if err != nil {
				return nil, err
			}
			listed = append(listed, rows...)
		}
		if len(listed) == len(set.Rows) {
			return set, nil
		}
	}
}

// links returns the fields that are named CLASS.FIELD, also in subclasses.
func (w *World) links(names []string) (all []link, err error) {
	for _, name := range names {
		className, fieldName, _ := strings.Cut(name, ".")
		base := w.Schema.Class(className)
		if base == nil || !isLink(base.FieldByName(fieldName)) {
			return nil, fmt.Errorf("%q is no stored field that holds an id: write CLASS.FIELD", name)
		}
		if messagerow.Is(base) {
			return nil, fmt.Errorf("%q: messages are listed in any case, and never restored", name)
		}
		if scores.IsClass(w.Schema, base) {
			return nil, fmt.Errorf("%q: scores are exported in any case, and never restored", name)
		}

		for _, class := range w.Schema.Classes() {
			if class.IsA(base) {
				all = append(all, link{class, class.FieldByName(fieldName)})
			}
		}
	}
	return all, nil
}

// unlisted returns the other rows that point to an account or to its rows, unless they name another account.
func (w *World) unlisted(l link, account do.ID, listed []*Row) ([]*Row, error) {
	rows, err := w.PointingTo(l.class, l.field, append(IDs(listed), account)...)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", l.class, err)
	}

	known := byID(listed)
	return slices.DeleteFunc(rows, func(r *Row) bool { return known[r.ID] != nil || !r.Account().IsZero() }), nil
}

// Omitted counts the rows outside of a set that a game could find from it by an index.
func (w *World) Omitted(account do.ID, set *Set) (omitted []api.OmittedRows, err error) {
	for _, class := range w.Schema.Classes() {
		if scores.IsClass(w.Schema, class) {
			continue
		}

		for _, f := range StoredFields(class) {
			if !isLink(f) || !IsIndexed(f) || f == persist.AccountField(class) || secret.Is(f) || messagerow.Is(class) {
				continue
			}

			rows, err := w.unlisted(link{class, f}, account, set.Rows)
			if err != nil {
				return nil, err
			}
			if len(rows) > 0 {
				omitted = append(omitted, api.OmittedRows{Class: class.Name(), Field: f.Name, Rows: len(rows)})
			}
		}
	}
	return omitted, nil
}
