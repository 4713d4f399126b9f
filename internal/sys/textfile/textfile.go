// Package textfile reads text files as people save them: with a byte-order mark, in UTF-16, or with the line ends of
// another system. It is for all files that people may write or copy by hand.
package textfile

import (
	"bytes"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/otpd/otpd/internal/sys/userfile"
)

// Read returns the text of a file in UTF-8, with lines that end with \n. It refuses what userfile.Read refuses.
//
// Letters of a legacy code page are not converted, because no file says which code page it has. They do no harm in
// comments. Elsewhere the caller has to refuse them, and can explain that with IsLegacy.
func Read(path string, kind userfile.Kind) ([]byte, error) {
	raw, err := userfile.Read(path, kind)
	if err != nil {
		return nil, err
	}
	return Decode(raw)
}

// IsLegacy reports whether a text that Read returned has letters of a legacy code page.
func IsLegacy(text []byte) bool { return !utf8.Valid(text) }

// SaveAsUTF8 says what to do about such letters.
const SaveAsUTF8 = "the file has letters of a legacy code page: save it as UTF-8"

// Decode is Read for the contents of a file.
func Decode(raw []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	if err != nil || bytes.IndexByte(text, '\r') < 0 {
		return text, err
	}

	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n")), nil
}
