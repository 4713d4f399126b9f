package textfile

import (
	"os"
	"path/filepath"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

func TestReadAsPeopleSaveIt(t *testing.T) {
	const clean = "dev: true\n# Straße 🐟\nlisten: x\n"
	for name, saved := range map[string]string{
		"as it is":                   clean,
		"with a byte-order mark":     "\xef\xbb\xbf" + clean,
		"on Windows":                 "dev: true\r\n# Straße 🐟\r\nlisten: x\r\n",
		"on an old Mac":              "dev: true\r# Straße 🐟\rlisten: x\r",
		"by two editors":             "dev: true\r\n# Straße 🐟\nlisten: x\r",
		"in UTF-16":                  utf16Text(clean, true, true),
		"in big-endian UTF-16":       utf16Text(clean, false, true),
		"in UTF-16 without its mark": utf16Text(clean, true, false),
		"the same, big-endian":       utf16Text(clean, false, false),
	} {
		path := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(path, []byte(saved), 0o600))
		text, err := Read(path)
		require.NoError(t, err)
		require.Equal(t, clean, string(text), name)
		require.False(t, IsLegacy(text), name)
	}
	for saved, want := range map[string]string{"": "", "\xef\xbb\xbf": "", "\xff\xfe": "", "\xff\xfea\x00b": "a\uFFFD", "a": "a", "\r": "\n"} {
		require.Equal(t, want, string(decode([]byte(saved))), "%q", saved)
	}
	require.True(t, IsLegacy(decode([]byte("Stra\xdfe"))), "cp1252")
}

// utf16Text writes text as an editor would.
func utf16Text(text string, little, mark bool) string {
	var b []byte
	unit := func(u uint16) {
		if little {
			b = append(b, byte(u), byte(u>>8))
		} else {
			b = append(b, byte(u>>8), byte(u))
		}
	}
	if mark {
		unit(0xfeff)
	}
	for _, u := range utf16.Encode([]rune(text)) {
		unit(u)
	}
	return string(b)
}
