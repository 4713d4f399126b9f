package sheet

import (
	"bytes"
	"compress/flate"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// formula matches the beginning of what a spreadsheet would run, behind any number of apostrophes. It also looks after
// semicolons, tabs and line breaks, because a spreadsheet that expects another separator starts a cell there.
var formula = regexp.MustCompile(`(^|[;\t\n])('*)([ "]*[-=+@－＝＋＠])`)

// defuse puts an apostrophe before each formula in a cell, which makes it text.
func defuse(cell string) string { return formula.ReplaceAllString(cell, "$1'$2$3") }

// defused matches what defuse has changed.
var defused = regexp.MustCompile(`(^|[;\t\n])'('*[ "]*[-=+@－＝＋＠])`)

// undefuse is the inverse of defuse.
func undefuse(cell string) string {
	if !strings.Contains(cell, "'") {
		return cell
	}
	return defused.ReplaceAllString(cell, "$1$2")
}

// CSV returns the sheet as a file for spreadsheets. Its byte-order mark tells Excel that it is UTF-8.
func (s *Sheet) CSV() []byte {
	file := bytes.NewBufferString("\ufeff")
	s.writeCSV(file, func(c *Column, cell string) string {
		if c.Type.Numeric() || !strings.ContainsAny(cell, "-=+@－＝＋＠") {
			return cell
		}
		return defuse(cell)
	})
	return file.Bytes()
}

// writeCSV writes to memory, which cannot fail.
func (s *Sheet) writeCSV(to io.Writer, escape func(c *Column, cell string) string) {
	w := csv.NewWriter(to)
	_ = w.Write(s.names())

	var cells []string
	for _, r := range s.Rows {
		cells = s.cells(cells[:0], r)
		for i, cell := range cells {
			cells[i] = escape(&s.Columns[i], cell)
		}
		_ = w.Write(cells)
	}
	w.Flush()
}

// JSON returns the sheet as an array of objects, with a line for each.
func (s *Sheet) JSON() []byte {
	file := []byte("[")
	for n, r := range s.Rows {
		if n > 0 {
			file = append(file, ',')
		}

		i, before := 0, "\n{"
		for value := range r.Values() {
			file = append(appendQuoted(append(file, before...), s.Columns[i].Name), ':')
			file, _, _ = jsonValues.AppendValue(file, s.Columns[i].Type, value) // the value was checked
			i, before = i+1, ","
		}
		file = append(file, '}')
	}
	return append(file, "\n]\n"...)
}

// Pack returns the stored form of the sheet.
func (s *Sheet) Pack() []byte {
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression) // fails only for an unknown level
	s.writeCSV(w, func(_ *Column, cell string) string { return cell })
	_ = w.Close()
	return packed.Bytes()
}

// Unpack returns the rows of a stored form. It leaves out the columns that the layout no longer has. If the rest does
// not fit, the error is a *Problems.
func (l *Layout) Unpack(packed []byte) (*Sheet, error) {
	text, err := io.ReadAll(flate.NewReader(bytes.NewReader(packed)))
	if err != nil {
		return nil, fmt.Errorf("the stored table is damaged: %w", err)
	}

	f := csvFile{builder: l.newBuilder(), text: text, stored: true}
	for r := range records(text, ',') {
		f.header = header{separator: ',', number: r.number, headings: r.cells}
		break
	}
	return f.read()
}
