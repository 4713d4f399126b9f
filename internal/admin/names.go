package admin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// One rule finds the names of objects, accounts and sessions, in memory and in the database: a name matches if it
// contains the text, regardless of case and of how accents are encoded.

// ScanTime is how long a search reads names before it returns a page, however short.
const ScanTime = 3 * time.Second

// fold is database.Fold, with a shortcut for ASCII.
func fold(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return database.Fold(text)
	}
	return strings.ToLower(text)
}

// NamePart is a folded text that is searched for.
type NamePart string

// PartOf returns the NamePart for what an operator has typed.
func PartOf(text string) NamePart { return NamePart(fold(text)) }

// In reports whether a name matches.
func (p NamePart) In(name string) bool { return strings.Contains(fold(name), string(p)) }

// is reports whether the text is the whole name, apart from spaces around that.
func (p NamePart) is(name string) bool {
	return strings.TrimSpace(fold(name)) == strings.TrimSpace(string(p))
}

// Scan returns the scan for the text in some fields of a class.
func (p NamePart) Scan(c *do.Class, after do.ID, in ...*do.Field) sqldb.TextScan {
	scan := sqldb.TextScan{Class: c, Parts: []string{string(p)}, After: after}
	for _, f := range in {
		if inRow(f) {
			scan.Fields = append(scan.Fields, f.Number)
		}
	}
	return scan
}

func inRow(f *do.Field) bool { return f != nil && f.Keywords.Has(fields.DB) }

func hasIndex(f *do.Field) bool { return f.Keywords.Any(fields.Index | fields.Unique) }

// sameKey reports whether the index of a field takes two texts for the same.
func sameKey(f *do.Field, a, b string) bool {
	return a == b || (f.Keywords.Has(fields.NoCase) && database.Key(f, a) == database.Key(f, b))
}

// findOp returns the operation that looks a value up in an index. ok is false if no row can have the value.
func findOp(c *do.Class, f *do.Field, value []byte) (op database.Op, ok bool) {
	t := f.Type
	if f.Keywords.Has(fields.NoCase) { // another spelling may be outside of the limits
		t = t.Bare()
	}

	op = database.Op{Kind: database.OpFind, Class: c, Field: f.Number, Value: value, Limit: database.MaxPage}
	return op, t.Check(value) == nil && !t.HoldsNUL(value)
}

// ScanText passes the rows that a scan finds to visit, until that returns false or the time is up. It returns the id
// after which the scan can go on, or zero at the end of the table.
func (s *Server) ScanText(
	ctx context.Context, scan sqldb.TextScan, end time.Time, visit func(sqldb.TextRow) bool,
) (rest do.ID, err error) {
	scan.Rows = rowsPerRequest
	for {
		rows, next, err := s.Database.ScanText(ctx, scan)
		if err != nil {
			return rest, err
		}

		for _, row := range rows {
			if more := visit(row); !more {
				return row.ID, nil
			}
		}
		if next.IsZero() || !time.Now().Before(end) {
			return next, nil
		}
		scan.After = next
	}
}

// ScanNames returns up to limit rows whose texts are wanted, with the fields that name and locate them. rest is as for
// ScanText.
func (s *Server) ScanNames(
	ctx context.Context, scan sqldb.TextScan, end time.Time, limit int, wanted func(texts []string) bool,
) (rows []database.Row, rest do.ID, err error) {
	var gets []database.Op
	want := namingFields(scan.Class)
	rest, err = s.ScanText(ctx, scan, end, func(row sqldb.TextRow) bool {
		if wanted(row.Texts) {
			gets = append(gets, database.Op{Kind: database.OpGet, ID: row.ID, Class: scan.Class, Want: want})
		}
		return len(gets) < limit
	})
	if err != nil || len(gets) == 0 {
		return nil, rest, err
	}

	schema, err := s.Schema(ctx)
	if err != nil {
		return nil, rest, err
	}
	results, err := s.Database.Do(ctx, schema, gets)
	if err != nil {
		return nil, rest, err
	}

	for i, result := range results {
		if errors.Is(result.Err, database.ErrNotFound) { // it was deleted a moment ago
			continue
		}
		if result.Err != nil {
			return nil, rest, Unquoted(result.Err)
		}
		rows = append(rows, database.Row{ID: gets[i].ID, Fields: result.Fields})
	}
	return rows, rest, nil
}

// namingFields returns the stored fields with the name, the account and the location of an object.
func namingFields(c *do.Class) (numbers []fields.Number) {
	for _, f := range []*do.Field{c.FieldByName("Name"), persist.AccountField(c), c.Field(decl.PlaceField)} {
		if inRow(f) {
			numbers = append(numbers, f.Number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// NameRows completes references from the rows of their objects. The ledger may know the class of a deleted one.
func (r *Request) NameRows(schema *do.Schema, refs map[do.ID]api.ObjectRef) {
	ctx, cancel := context.WithTimeout(r.Context(), r.Server.Patience)
	defer cancel()

	var names []fields.Number
	for _, c := range schema.Classes() {
		if f := NameField(r.Operator.Role, c); f != nil && !slices.Contains(names, f.Number) {
			names = append(names, f.Number)
		}
	}

	for ids := range slices.Chunk(slices.Collect(maps.Keys(refs)), database.MaxPage) {
		gets := make([]database.Op, len(ids))
		for i, id := range ids {
			gets[i] = database.Op{Kind: database.OpGet, ID: id, Want: names}
		}

		rows, _ := r.Server.Database.Do(ctx, schema, gets) // an id will do
		for i, row := range rows {
			if row.Err == nil {
				refs[ids[i]] = Ref(r.Operator.Role, ids[i], row.Class, row.Fields)
			}
		}
	}

	for id, ref := range refs {
		if ref.Class != "" || ctx.Err() != nil {
			continue
		}
		if last, _ := r.Server.Database.Ledger(ctx, ledger.Filter{Objects: []do.ID{id}, Limit: 1}); len(last) > 0 {
			refs[id] = api.ObjectRef{ID: id, Class: last[0].Class}
		}
	}
}
