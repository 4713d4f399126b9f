package sheet

import (
	"bytes"
	"unicode/utf8"

	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
)

// SaveAsCSV says what to do about a file that is not text.
const SaveAsCSV = `save the sheet as "CSV UTF-8"`

// Read returns the rows of a CSV or JSON file. Its error is a *Problems.
func (l *Layout) Read(file []byte) (*Sheet, error) {
	if len(file) > MaxFileBytes {
		return nil, refuse("the file has more than %d MiB, which is the limit", MaxFileBytes>>20)
	}

	switch format := userfile.FormatOf(file[:min(len(file), userfile.HeadSize)]); format {
	case "":
	case userfile.Zip:
		return nil, refuse("the file is a workbook, such as .xlsx or .numbers, or another zip archive: %s", SaveAsCSV)
	default:
		return nil, refuse("the file is %s. Instead, %s", format, SaveAsCSV)
	}

	text, err := textfile.Decode(file)
	if err != nil {
		return nil, refuse("%v", err)
	}
	if line := firstLegacyLine(text); line > 0 {
		return nil, refuse("line %d has letters of a legacy code page: %s", line, SaveAsCSV)
	}

	switch start := bytes.TrimSpace(text); {
	case len(start) == 0:
		return nil, refuse("the file is empty")
	case isJSON(start):
		return l.readJSON(text)
	}
	return l.readCSV(text)
}

// firstLegacyLine returns the number of the first line that is not UTF-8, or 0.
func firstLegacyLine(text []byte) int {
	number := 0
	for line := range bytes.Lines(text) {
		if number++; !utf8.Valid(line) {
			return number
		}
	}
	return 0
}

// isJSON tells JSON from CSV, whose title may begin with a bracket, too.
func isJSON(text []byte) bool {
	next := bytes.TrimSpace(text[1:])
	return (text[0] == '[' || text[0] == '{') && (len(next) == 0 || bytes.IndexByte([]byte(`{["]}`), next[0]) >= 0)
}
