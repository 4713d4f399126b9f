package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// One rule finds the names of objects, accounts and sessions, in memory and in the database: a name matches if it
// contains the text, regardless of case and of how accents are encoded.

// scanTime is how long a search reads names before it returns a page, however short.
const scanTime = 3 * time.Second

// fold is database.Fold, with a shortcut for ASCII.
func fold(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return database.Fold(text)
	}
	return strings.ToLower(text)
}

// namePart is a folded text that is searched for.
type namePart string

func partOf(text string) namePart { return namePart(fold(text)) }

// in reports whether a name matches.
func (p namePart) in(name string) bool { return strings.Contains(fold(name), string(p)) }

// is reports whether the text is the whole name, apart from spaces around that.
func (p namePart) is(name string) bool {
	return strings.TrimSpace(fold(name)) == strings.TrimSpace(string(p))
}

// scan returns the scan for the text in some fields of a class.
func (p namePart) scan(c *do.Class, after do.ID, in ...*do.Field) sqldb.TextScan {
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

// scanText passes the rows that a scan finds to visit, until that returns false or the time is up. It returns the id
// after which the scan can go on, or zero at the end of the table.
func (s *Server) scanText(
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

// scanNames returns up to limit rows whose texts are wanted, with the fields that name and locate them. rest is as for
// scanText.
func (s *Server) scanNames(
	ctx context.Context, scan sqldb.TextScan, end time.Time, limit int, wanted func(texts []string) bool,
) (rows []database.Row, rest do.ID, err error) {
	var gets []database.Op
	want := namingFields(scan.Class)
	rest, err = s.scanText(ctx, scan, end, func(row sqldb.TextRow) bool {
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
			return nil, rest, unquoted(result.Err)
		}
		rows = append(rows, database.Row{ID: gets[i].ID, Fields: result.Fields})
	}
	return rows, rest, nil
}

// namingFields returns the stored fields with the name, the account and the location of an object.
func namingFields(c *do.Class) (numbers []fields.Number) {
	for _, f := range []*do.Field{c.FieldByName("Name"), c.AccountField(), c.Field(do.PlaceField)} {
		if inRow(f) {
			numbers = append(numbers, f.Number)
		}
	}
	slices.Sort(numbers)
	return numbers
}
