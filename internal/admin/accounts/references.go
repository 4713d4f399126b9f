package accounts

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/scores"
)

const (
	// referenceTime is how long the preview of a deletion reads whole tables.
	referenceTime = 10 * time.Second
	// namedReferences is how many rows an api.Reference names.
	namedReferences = 100
	// maxLookups is for how many ids an index is asked, one at a time.
	maxLookups = 2000
)

// referenceSearch finds the rows that would still point to a player after a deletion. Ids hide in lists and structs,
// and names are copied, so it has to read whole tables. An index is used where there is one.
type referenceSearch struct {
	r     *admin.Request
	gone  map[do.ID]bool
	names [][]byte // encoded strings
	texts [][]byte // ids of the account and its characters, as keys of maps and JSON have them

	found      []api.Reference
	unsearched []string
}

// tableScan is the fields of a class that no index covers, and how far they have been read.
type tableScan struct {
	class  *do.Class
	fields []*do.Field
	after  do.ID
	rows   int
}

// findReferences leaves out the rows and the messages that the deletion removes.
func findReferences(
	r *admin.Request, w *belongings.World, a admin.Account, rows []*belongings.Row, messages []api.Message,
) (*referenceSearch, error) {
	ids := append(belongings.IDs(rows), a.DoID)
	s := &referenceSearch{r: r, gone: map[do.ID]bool{}}
	for _, id := range ids {
		s.gone[id] = true
	}
	for _, m := range messages {
		s.gone[m.ID] = true
	}

	s.lookFor(a.DoID, a.Name)
	for _, row := range rows {
		if f := row.Class.FieldByName("Name"); f != nil && belongings.IsIndexed(f) && row.Account() == a.DoID {
			s.lookFor(row.ID, row.Text("Name"))
		}
	}

	var scans []*tableScan
	for _, class := range w.Schema.Classes() {
		if class.Name() == "Account" || scores.IsClass(w.Schema, class) {
			continue
		}

		scan, err := s.searchIndexes(w, class, ids)
		if err != nil {
			return nil, fmt.Errorf("search %s for references: %w", class, admin.Unquoted(err))
		}
		if len(scan.fields) > 0 {
			scans = append(scans, scan)
		}
	}

	s.scanTables(scans)
	return s, nil
}

func (s *referenceSearch) lookFor(id do.ID, name string) {
	s.texts = append(s.texts, []byte(id.String()))
	if name != "" {
		s.names = append(s.names, fields.AppendString(nil, name))
	}
}

// searchIndexes finds the references of a class that have an index, and returns what is left to read. The last id is
// that of the account.
func (s *referenceSearch) searchIndexes(w *belongings.World, class *do.Class, ids []do.ID) (*tableScan, error) {
	if class.Traits().Persistent && !persist.ComesWithZone(class) {
		visitors, err := w.Below(class, ids)
		if err != nil {
			return nil, err
		}
		s.add("", "id", visitors...)
	}

	scan := &tableScan{class: class}
	for _, f := range belongings.StoredFields(class) {
		sought := ids
		if f == persist.AccountField(class) {
			sought = ids[len(ids)-1:]
		}

		switch {
		case secret.Is(f) || !mayRefer(f.Type):
		case f.Type.Kind() != fields.KindID || !belongings.IsIndexed(f) || len(sought) > maxLookups:
			scan.fields = append(scan.fields, f)
		default:
			rows, err := w.PointingTo(class, f, sought...)
			if err != nil {
				return nil, err
			}
			s.add(f.Name, "id", rows...)
		}
	}
	return scan, nil
}

// mayRefer reports whether a type has ids or texts.
func mayRefer(t *fields.Type) bool {
	switch t.Kind() {
	case fields.KindID, fields.KindString, fields.KindBytes, fields.KindMap:
		return true
	case fields.KindArray, fields.KindSlice:
		return mayRefer(t.Elem())
	}
	return slices.ContainsFunc(t.Members(), func(m fields.Member) bool { return mayRefer(m.Type) })
}

// scanTables reads the tables in turns, so that a large one does not take the time of the others.
func (s *referenceSearch) scanTables(scans []*tableScan) {
	ctx, cancel := context.WithTimeout(s.r.Context(), referenceTime)
	defer cancel()

	for ; len(scans) > 0; scans = scans[1:] {
		scan := scans[0]
		more, err := s.scanPage(ctx, scan)
		switch {
		case err != nil && ctx.Err() != nil:
			why := fmt.Sprintf("%s: there was time for only %d rows", scan.class, scan.rows)
			s.unsearched = append(s.unsearched, why)
		case err != nil:
			s.unsearched = append(s.unsearched, fmt.Sprintf("%s: %v", scan.class, err))
		case more:
			scans = append(scans, scan)
		}
	}
}

func (s *referenceSearch) scanPage(ctx context.Context, scan *tableScan) (more bool, err error) {
	const pageRows = 250
	op := database.Op{Kind: database.OpList, Class: scan.class, After: scan.after, Limit: pageRows}
	for _, f := range scan.fields {
		op.Want = append(op.Want, f.Number)
	}
	page, err := s.r.Server.ReadRows(ctx, op)
	if err != nil {
		return false, err
	}

	for _, row := range page.Rows {
		for _, f := range scan.fields {
			value, _ := row.Fields.Get(f.Number)
			if by := s.match(f, value); by != "" {
				s.add(f.Name, by, &belongings.Row{ID: row.ID, Class: scan.class, Fields: row.Fields})
			}
		}
		scan.after = row.ID
	}
	scan.rows += len(page.Rows)
	return len(page.Rows) == pageRows, nil
}

// match returns by what an encoded value points to the player, or nothing. Each id and each string has one encoding,
// at any depth.
func (s *referenceSearch) match(f *do.Field, value []byte) string {
	const idHeader, idSize = "\xc4\x10", len(do.ID{})
	for rest := value; len(rest) >= idSize; {
		_, rest, _ = bytes.Cut(rest, []byte(idHeader))
		if len(rest) >= idSize && s.gone[do.ID(rest[:idSize])] {
			return "id"
		}
	}

	has := func(part []byte) bool { return bytes.Contains(value, part) }
	switch {
	case slices.ContainsFunc(s.texts, has):
		return "id"
	case f.Name != "Name" && slices.ContainsFunc(s.names, has): // a namesake is no reference
		return "name"
	}
	return ""
}

func (s *referenceSearch) add(field, by string, rows ...*belongings.Row) {
	for _, row := range rows {
		if s.gone[row.ID] {
			continue
		}

		i := slices.IndexFunc(s.found, func(ref api.Reference) bool {
			return ref.Class == row.Class.Name() && ref.Field == field && ref.By == by
		})
		if i < 0 {
			i = len(s.found)
			s.found = append(s.found, api.Reference{Class: row.Class.Name(), Field: field, By: by})
		}

		ref := &s.found[i]
		ref.Rows++
		if len(ref.Objects) < namedReferences {
			ref.Objects = append(ref.Objects, refOf(s.r, row))
		}
	}
}
