package textfile

import (
	"os"
	"path/filepath"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/sys/userfile"
)

func TestReadAsPeopleSaveIt(t *testing.T) {
	const clean = "dev: true\n# Straße 🐟\nlisten: x\n"
	for name, saved := range map[string]string{
		"as it is":               clean,
		"with a byte-order mark": "\xef\xbb\xbf" + clean,
		"on Windows":             "dev: true\r\n# Straße 🐟\r\nlisten: x\r\n",
		"on an old Mac":          "dev: true\r# Straße 🐟\rlisten: x\r",
		"by two editors":         "dev: true\r\n# Straße 🐟\nlisten: x\r",
		"in UTF-16":              utf16Text(clean, true, true),
		"in big-endian UTF-16":   utf16Text(clean, false, true),
	} {
		text, err := readSaved(t, saved)
		require.NoError(t, err)
		require.Equal(t, clean, string(text), name)
		require.False(t, IsLegacy(text), name)
	}
	for saved, want := range map[string]string{
		"": "", "\xef\xbb\xbf": "", "\xff\xfe": "", "\xff\xfea\x00b": "a\uFFFD", "a": "a", "\r": "\n",
	} {
		text, err := readSaved(t, saved)
		require.NoError(t, err)
		require.Equal(t, want, string(text), "%q", saved)
	}

	text, err := readSaved(t, "Stra\xdfe")
	require.NoError(t, err)
	require.True(t, IsLegacy(text), "cp1252")
}

func TestUTF16NeedsItsMark(t *testing.T) {
	for _, little := range []bool{true, false} {
		_, err := readSaved(t, utf16Text("dev: true\n", little, false))
		require.ErrorContains(t, err, "UTF-16 without a byte-order mark: save text as UTF-8")
	}
}

func readSaved(t *testing.T, saved string) ([]byte, error) {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(saved), 0o600))
	return Read(path, userfile.Config)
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
