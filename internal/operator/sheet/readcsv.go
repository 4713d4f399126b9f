package sheet

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/otpd/otpd/internal/operator/api"
)

// record is a row of a CSV file. Its cells are valid until the next one is read.
type record struct {
	number int // as a spreadsheet counts: with empty rows, and without the line breaks in cells
	cells  []string
	err    error
}

func (r record) isEmpty() bool {
	return r.err == nil && !slices.ContainsFunc(r.cells, func(cell string) bool { return trim(cell) != "" })
}

// records yields the rows of a CSV file that are not empty.
//
// Quotes are strict. Otherwise a quote that is never closed would make one cell of all later rows, without an error.
func records(text []byte, separator rune) iter.Seq[record] {
	return func(yield func(record) bool) {
		reader := csv.NewReader(bytes.NewReader(text))
		reader.Comma, reader.FieldsPerRecord, reader.ReuseRecord = separator, -1, true
		reader.TrimLeadingSpace = separator != '\t'

		for breaks := 0; ; {
			cells, err := reader.Read()
			if errors.Is(err, io.EOF) {
				return
			}

			r := record{cells: cells, err: err}
			if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
				r.number = wrong.StartLine - breaks
			} else {
				line, _ := reader.FieldPos(0)
				r.number = line - breaks
			}
			for _, cell := range cells {
				breaks += strings.Count(cell, "\n")
			}

			if !r.isEmpty() && !yield(r) {
				return
			}
		}
	}
}

// header is the row of a CSV file that names the columns.
type header struct {
	separator rune
	number    int
	headings  []string
	known     int // how many of the headings name a column
}

// maxTitleRows is how many rows may stand above the header, apart from empty ones.
const maxTitleRows = 50

// findHeader returns the row and the separator with which most headings name columns.
func (l *Layout) findHeader(text []byte) (best header) {
	for _, separator := range ",;\t|" {
		rows := 0
		for r := range records(text, separator) {
			known := 0
			for _, heading := range r.cells {
				if _, ok := l.find(heading); ok && r.err == nil {
					known++
				}
			}
			if known > best.known {
				best = header{separator, r.number, slices.Clone(r.cells), known}
			}

			if best.known >= len(l.Columns) {
				return best
			}
			if rows++; rows > maxTitleRows {
				break
			}
		}
	}
	return best
}

// csvFile is a CSV file whose header is known.
type csvFile struct {
	*builder
	header
	text     []byte
	stored   bool  // Pack has written it, perhaps for other columns
	place    []int // where each column of the layout is in a row; -1: nowhere
	notation notation
}

func (l *Layout) readCSV(text []byte) (*Sheet, error) {
	f := csvFile{builder: l.newBuilder(), header: l.findHeader(text), text: text}
	if f.known == 0 {
		return nil, refuse("the file has no row with the names of the columns: %s", strings.Join(l.names(), ", "))
	}
	return f.read()
}

func (f *csvFile) read() (*Sheet, error) {
	if f.placeColumns(); f.problems.Count > 0 {
		return nil, &f.problems
	}

	f.notation = notation{exact: f.stored, commaFile: f.separator == ','}
	if !f.stored {
		f.learnNotation()
	}
	return f.result(f.readRows())
}

// placeColumns matches the headings with the columns.
func (f *csvFile) placeColumns() {
	f.place = slices.Repeat([]int{-1}, len(f.sheet.Columns))
	for at, heading := range f.headings {
		heading = trim(heading)
		problem := api.TableProblem{Row: f.number, Letter: f.letter(at)}

		switch column, known := f.sheet.find(heading); {
		case known && f.place[column] >= 0:
			problem.Text = fmt.Sprintf("%.60q names the same column as %s", heading, letter(f.place[column]))
			f.problems.Add(problem)
		case known:
			f.place[column] = at
		case f.stored:
			f.sheet.unused = append(f.sheet.unused, heading)
		case heading != "" && !isNote(heading):
			problem.Text = f.sheet.unknown(heading)
			f.problems.Add(problem)
		}
	}
	f.checkHeadings(f.number, func(column int) bool { return f.place[column] >= 0 })
}

// rows yields the records below the header.
func (f *csvFile) rows(yield func(record) bool) {
	for r := range records(f.text, f.separator) {
		if r.number > f.number && !yield(r) {
			return
		}
	}
}

// cell returns the text of a column in a row. Spreadsheets may leave out the empty cells at the end of a row.
func (f *csvFile) cell(r record, column int) string {
	if at := f.place[column]; at >= 0 && at < len(r.cells) {
		return r.cells[at]
	}
	return ""
}

func (f *csvFile) learnNotation() {
	var numeric []int
	for i, c := range f.sheet.Columns {
		if c.Type.Numeric() || (isPlainList(c.Type) && c.Type.Elem().Numeric()) {
			numeric = append(numeric, i)
		}
	}

	for r := range f.rows {
		for _, column := range numeric {
			for part := range strings.SplitSeq(f.cell(r, column), listSeparator) {
				f.notation.learn(trim(part))
			}
		}
	}
}

func (f *csvFile) readRows() error {
	cells := make([]cell, len(f.place))
	for i, at := range f.place {
		cells[i] = cell{letter: f.letter(at), notation: f.notation}
	}

	for r := range f.rows {
		if r.err != nil {
			f.problems.Add(api.TableProblem{Row: r.number, Letter: letter(len(r.cells)), Text: quoteAdvice})
			continue
		}
		if f.hasStrayCell(r) {
			continue
		}

		blank := true
		for i := range cells {
			if cells[i].text = f.cell(r, i); !f.stored {
				cells[i].text = undefuse(cells[i].text)
			}
			blank = blank && trim(cells[i].text) == ""
		}
		if blank { // the row has only notes
			continue
		}

		if err := f.add(r.number, cells); err != nil {
			return err
		}
	}
	return nil
}

const quoteAdvice = `a quote is misplaced or not closed: put the whole cell in quotes, and write "" for a quote in it`

// hasStrayCell reports a cell without a heading. It mostly means that the cells before it have slipped.
func (f *csvFile) hasStrayCell(r record) bool {
	for at, cell := range r.cells {
		if trim(cell) != "" && (at >= len(f.headings) || trim(f.headings[at]) == "") {
			text := fmt.Sprintf("%.60q is in a column without a name. A cell with %q in it needs quotes",
				cell, f.separator)
			f.problems.Add(api.TableProblem{Row: r.number, Letter: letter(at), Text: text})
			return true
		}
	}
	return false
}

// letter is the function of that name for a file that people have seen. It returns "" for a stored one.
func (f *csvFile) letter(at int) string {
	if f.stored {
		return ""
	}
	return letter(at)
}

// letter returns a spreadsheet's name for the column with an index: A to Z, then AA. It returns "" for -1.
func letter(at int) string {
	if at < 0 {
		return ""
	}
	return letter(at/26-1) + string(rune('A'+at%26))
}
