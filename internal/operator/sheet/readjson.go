package sheet

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/otpd/otpd/internal/operator/api"
)

// jsonFile is a JSON array with an object for each row.
type jsonFile struct {
	*builder
	decoder *jsontext.Decoder
	has     []bool          // by column: some row has it
	refused map[string]bool // the unknown names that were reported
}

func (l *Layout) readJSON(text []byte) (*Sheet, error) {
	f := jsonFile{
		builder: l.newBuilder(), decoder: jsontext.NewDecoder(bytes.NewReader(text)),
		has: make([]bool, len(l.Columns)), refused: map[string]bool{},
	}

	err := f.readRows()
	if wrong, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		line := 1 + bytes.Count(text[:min(int(wrong.ByteOffset), len(text))], []byte("\n"))
		err = refuse("line %d is not valid JSON: %v", line, wrong.Err)
	}

	if len(f.sheet.Rows) > 0 {
		f.checkHeadings(0, func(column int) bool { return f.has[column] })
	}
	return f.result(err)
}

func (f *jsonFile) readRows() error {
	if err := f.expect('[', "the JSON has to be an array with an object for each row"); err != nil {
		return err
	}

	cells := make([]cell, len(f.has))
	for number := 1; f.decoder.PeekKind() != ']'; number++ {
		clear(cells)
		if err := f.readRow(number, cells); err != nil {
			return err
		}
		if err := f.add(number, cells); err != nil {
			return err
		}
	}

	if _, err := f.decoder.ReadToken(); err != nil {
		return err
	}
	if _, err := f.decoder.ReadToken(); !errors.Is(err, io.EOF) {
		return refuse("more follows after the array of rows")
	}
	return nil
}

// expect reads a token of a kind, or refuses the file with a text.
func (f *jsonFile) expect(kind jsontext.Kind, text string) error {
	token, err := f.decoder.ReadToken()
	if err == nil && token.Kind() != kind {
		return refuse("%s", text)
	}
	return err
}

// lineEnds gives the strings of JSON the line ends that cells of CSV have, so that an export keeps them.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

func (f *jsonFile) readRow(number int, cells []cell) error {
	if err := f.expect('{', fmt.Sprintf("row %d is not an object", number)); err != nil {
		return err
	}

	for f.decoder.PeekKind() != '}' {
		token, err := f.decoder.ReadToken()
		if err != nil {
			return err
		}
		name := token.String()

		value, err := f.decoder.ReadValue()
		if err != nil {
			return err
		}
		f.take(number, name, value, cells)
	}

	_, err := f.decoder.ReadToken()
	return err
}

// take puts a member of a row's object into its cell.
func (f *jsonFile) take(number int, name string, value jsontext.Value, cells []cell) {
	column, known := f.sheet.find(name)
	if !known {
		if !isNote(name) && !f.refused[name] {
			f.refused[name] = true
			f.problems.Add(api.TableProblem{Row: number, Text: f.sheet.unknown(name)})
		}
		return
	}

	c, kind := &f.sheet.Columns[column], value.Kind()
	f.has[column] = true
	switch {
	case cells[column].text != "":
		f.problems.Add(api.TableProblem{Row: number, Column: c.Name, Text: "the row has this column twice"})
	case kind == 'n':
	case kind == '"':
		text, _ := jsontext.AppendUnquote(nil, value) // the decoder has checked it
		cells[column].text = lineEnds.Replace(string(text))
	case (kind == '[' || kind == '{') && !hasParts(c.Type):
		f.problems.Add(api.TableProblem{Row: number, Column: c.Name, Text: "it has to be a single value"})
	default:
		cells[column] = cell{text: string(value), notation: notation{exact: true}}
	}
}

func appendQuoted(dst []byte, text string) []byte {
	dst, _ = jsontext.AppendQuote(dst, text) // the text is UTF-8
	return dst
}
