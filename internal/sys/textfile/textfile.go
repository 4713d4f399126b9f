// Package textfile reads text files as people save them: with a byte-order mark, in UTF-16, or with the line ends of another
// system. It is for all files that people may write or copy by hand.
package textfile

import (
	"bytes"
	"encoding/binary"
	"os"
	"unicode/utf16"
	"unicode/utf8"
)

// Read returns the text of a file in UTF-8, with lines that end with \n.
//
// Letters of a legacy code page are not converted, because no file says which code page it has. They do no harm in comments.
// Elsewhere the caller has to refuse them, and can explain that with IsLegacy.
func Read(path string) ([]byte, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return decode(raw), nil
}

// IsLegacy reports whether a text that Read returned has letters of a legacy code page.
func IsLegacy(text []byte) bool { return !utf8.Valid(text) }

// SaveAsUTF8 says what to do about such letters.
const SaveAsUTF8 = "the file has letters of a legacy code page: save it as UTF-8"

func decode(raw []byte) []byte {
	text := raw
	switch {
	case bytes.HasPrefix(raw, []byte("\xef\xbb\xbf")):
		text = raw[3:]
	case bytes.HasPrefix(raw, []byte("\xff\xfe")):
		text = fromUTF16(raw[2:], binary.LittleEndian)
	case bytes.HasPrefix(raw, []byte("\xfe\xff")):
		text = fromUTF16(raw[2:], binary.BigEndian)
	case len(raw) > 1 && raw[0] != 0 && raw[1] == 0: // texts have no NUL, and the formats that are read here start with ASCII
		text = fromUTF16(raw, binary.LittleEndian)
	case len(raw) > 1 && raw[0] == 0 && raw[1] != 0:
		text = fromUTF16(raw, binary.BigEndian)
	}
	if bytes.IndexByte(text, '\r') < 0 {
		return text
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
}

// fromUTF16 converts half of a unit at the end, as in a truncated file, to U+FFFD.
func fromUTF16(b []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, 0, len(b)/2+1)
	for ; len(b) > 1; b = b[2:] {
		units = append(units, order.Uint16(b))
	}
	if len(b) > 0 {
		units = append(units, utf8.RuneError)
	}
	return []byte(string(utf16.Decode(units)))
}
