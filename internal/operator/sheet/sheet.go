package sheet

import (
	"cmp"
	"fmt"
	"iter"
	"strings"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
)

// Sheet has rows that fit a layout, with different keys. It is immutable.
type Sheet struct {
	*Layout
	Rows []Row

	defaulted []string // the columns that the file lacks
	unused    []string // those of a stored form that the layout lacks
}

// Deviation says in which columns a stored form differs from the layout, or returns "".
func (s *Sheet) Deviation() string {
	defaulted := "all rows get the default of " + strings.Join(s.defaulted, ", ")
	unused := "the stored " + strings.Join(s.unused, ", ") + " is not used"

	switch {
	case s.defaulted != nil && s.unused != nil:
		return defaulted + ", and " + unused + ": if a column was renamed, give it was="
	case s.defaulted != nil:
		return defaulted
	case s.unused != nil:
		return unused
	}
	return ""
}

// Row is a row of a Sheet.
type Row struct {
	Number int    // as a spreadsheet shows it. In JSON, the first object has 1
	Data   []byte // a msgpack array with a value for each column
}

// Values yields the encoded values of the row.
func (r Row) Values() iter.Seq[[]byte] { return elements(r.Data) }

// Key returns the encoded key of the row.
func (r Row) Key() []byte {
	for key := range r.Values() {
		return key
	}
	return nil
}

// elements yields the encoded elements of an array that was checked.
func elements(array []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		n, rest, _ := fields.ReadArrayHeader(array)
		for range n {
			size, _ := fields.Skip(rest)
			if !yield(rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}

// cells appends the texts of a row's cells.
func (s *Sheet) cells(dst []string, r Row) []string {
	i := 0
	for value := range r.Values() {
		dst = append(dst, s.Columns[i].Text(value))
		i++
	}
	return dst
}

// maxListed is how many problems or changes are listed. All are counted.
const maxListed = 1000

// Problems is the error about a file that is refused.
type Problems struct {
	List  []api.TableProblem
	Count int
}

// Add notes a problem.
func (p *Problems) Add(problem api.TableProblem) {
	if p.Count++; len(p.List) < maxListed {
		p.List = append(p.List, problem)
	}
}

// Err returns p, or nil if there are no problems.
func (p *Problems) Err() error {
	if p.Count == 0 {
		return nil
	}
	return p
}

// Error lists the first problems.
func (p *Problems) Error() string {
	const shown = 10

	var lines []string
	for _, problem := range p.List[:min(shown, len(p.List))] {
		lines = append(lines, problem.String())
	}
	if p.Count > shown {
		lines = append(lines, fmt.Sprintf("and %d more", p.Count-shown))
	}
	return strings.Join(lines, "\n")
}

// refuse returns the error for a problem of a whole file.
func refuse(format string, args ...any) error {
	return &Problems{Count: 1, List: []api.TableProblem{{Text: fmt.Sprintf(format, args...)}}}
}

// cell is the text of a cell, and how to read it.
type cell struct {
	text     string
	letter   string // of its column in a spreadsheet; empty in JSON
	notation notation
}

// builder makes a Sheet of cells, whichever form the file has.
type builder struct {
	sheet    Sheet
	problems Problems
	rowOf    map[string]int // row numbers by encoded key
	bytes    int
}

func (l *Layout) newBuilder() *builder {
	return &builder{sheet: Sheet{Layout: l}, rowOf: map[string]int{}}
}

// add takes a row, which has a cell for each column. Its error ends the reading.
func (b *builder) add(number int, cells []cell) error {
	data := fields.AppendArrayHeader(nil, len(cells))
	for i, cell := range cells {
		column, text := &b.sheet.Columns[i], trim(cell.text)
		value, err := cell.notation.parseCell(column, text)
		if err == nil && i == 0 {
			err = b.claimKey(number, text, value)
		}

		if err != nil {
			subject := "the cell"
			if text != "" {
				subject = fmt.Sprintf("%.60q", text)
			}
			b.problems.Add(api.TableProblem{
				Row: number, Letter: cell.letter, Column: column.Name, Text: subject + " " + err.Error(),
			})
		}
		data = append(data, value...)
	}

	if len(data) > MaxRowBytes {
		text := fmt.Sprintf("the row has %d bytes, and may have %d", len(data), MaxRowBytes)
		b.problems.Add(api.TableProblem{Row: number, Text: text})
	}

	b.sheet.Rows = append(b.sheet.Rows, Row{number, data})
	b.bytes += len(data)
	switch {
	case len(b.sheet.Rows) > MaxRows:
		return refuse("the table has more than %d rows, which is the limit", MaxRows)
	case b.bytes > MaxBytes:
		return refuse("the cells have more than %d MiB together, which is the limit", MaxBytes>>20)
	}
	return nil
}

func (b *builder) claimKey(number int, text string, key []byte) error {
	if text == "" {
		return fmt.Errorf("is empty, but each row needs its %s", b.sheet.Columns[0].Name)
	}
	if first, taken := b.rowOf[string(key)]; taken {
		return fmt.Errorf("is in row %d, too", first)
	}

	b.rowOf[string(key)] = number
	return nil
}

// result returns the sheet, unless the reading has failed with err or has found problems.
func (b *builder) result(err error) (*Sheet, error) {
	if err = cmp.Or(err, b.problems.Err()); err != nil {
		return nil, err
	}
	return &b.sheet, nil
}

// checkHeadings notes the columns that a file lacks, unless they have a default.
func (b *builder) checkHeadings(row int, has func(column int) bool) {
	for i, c := range b.sheet.Columns {
		switch {
		case has(i):
		case c.Default != nil:
			b.sheet.defaulted = append(b.sheet.defaulted, c.Name)
		default:
			b.problems.Add(api.TableProblem{Row: row, Text: "the column " + c.Name + " is missing"})
		}
	}
}

// unknown returns the text of the problem with a heading that names no column.
func (l *Layout) unknown(heading string) string {
	return fmt.Sprintf("the table has no column %.60q, only %s. To keep a column of notes, begin its name with #",
		heading, strings.Join(l.names(), ", "))
}

// isNote reports whether a heading is that of a column which is left out.
func isNote(heading string) bool { return strings.HasPrefix(heading, "#") }
