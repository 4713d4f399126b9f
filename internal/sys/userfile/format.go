package userfile

import "bytes"

// Format describes a file that people are known to pass in place of another. It completes the sentence "it is …".
type Format string

// The formats that FormatOf recognizes.
const (
	SQLite       Format = "an SQLite database or a backup"
	PostgresDump Format = "a dump or a backup of PostgreSQL"
	PostgresSQL  Format = "a dump in SQL"
	SQLiteSQL    Format = "a dump in SQL, from SQLite"
	Gzip         Format = "compressed with gzip"
	Zstd         Format = "compressed with zstd"
	Zip          Format = "a zip archive"
	RichText     Format = "rich text"
	Unknown      Format = "binary, or UTF-16 without a byte-order mark: save text as UTF-8"
)

// HeadSize is how many bytes FormatOf looks at.
const HeadSize = 16

// signatures has the first bytes of each format. None is the prefix of another.
var signatures = map[string]Format{
	"SQLite format 3\x00": SQLite,
	"PGDMP":               PostgresDump,
	"--\n":                PostgresSQL, // a third dash would start a YAML document
	"--\r":                PostgresSQL,
	"-- ":                 PostgresSQL,
	"PRAGMA ":             SQLiteSQL,
	"\x1f\x8b":            Gzip,
	"\x28\xb5\x2f\xfd":    Zstd,
	"PK\x03\x04":          Zip,
	`{\rtf`:               RichText,
}

// FormatOf returns the format of a file that begins with head, or "" for any other text.
func FormatOf(head []byte) Format {
	for signature, format := range signatures {
		if bytes.HasPrefix(head, []byte(signature)) {
			return format
		}
	}

	if !IsUTF16(head) && bytes.IndexByte(head[:min(len(head), HeadSize)], 0) >= 0 {
		return Unknown
	}
	return ""
}

// IsUTF16 reports whether a file begins with a byte-order mark of UTF-16.
func IsUTF16(head []byte) bool {
	return bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff"))
}

// isNoPlainText is false for SQL, because a valid file may begin like it: PEM allows any text before its first block.
func (f Format) isNoPlainText() bool { return f != "" && f != PostgresSQL && f != SQLiteSQL }
