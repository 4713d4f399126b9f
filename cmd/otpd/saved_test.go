package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A configuration file works in every encoding in which editors save it, or the error names the cause.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	const clean = "// Die Straße, von José\ndclass Avatar {\n  string Name required; // der Name\n  int16 X ram;\n};\n"
	hash := func(text string) (string, error) {
		var out strings.Builder
		err := schemaHashCmd{Schema: dcFile(t, "game.dc", text)}.Run(&out, io.Discard)
		return out.String(), err
	}
	want, err := hash(clean)
	require.NoError(t, err)
	wide := func(text string) string { // UTF-16, as PowerShell writes it
		var b strings.Builder
		for _, r := range "\ufeff" + text {
			b.Write([]byte{byte(r), byte(r >> 8)})
		}
		return b.String()
	}
	legacy := strings.NewReplacer("ß", "\xdf", "é", "\xe9")
	for name, text := range map[string]string{
		"a byte-order mark": "\ufeff" + clean,
		"UTF-16":            wide(clean),
		"Windows":           strings.ReplaceAll(clean, "\n", "\r\n"),
		"an old Mac":        strings.ReplaceAll(clean, "\n", "\r"),
		"a code page":       legacy.Replace(clean),
	} {
		got, err := hash(text)
		require.NoError(t, err, name)
		require.Equal(t, want, got, name)
	}
	_, err = hash(legacy.Replace("dclass Stra\u00dfe {};\n"))
	require.ErrorContains(t, err, "game.dc:1:12: ")
	require.ErrorContains(t, err, "letters of a legacy code page: save it as UTF-8")

	var notices strings.Builder
	empty := dcFile(t, "empty.dc", "\ufeff")
	require.NoError(t, schemaHashCmd{Schema: empty}.Run(io.Discard, &notices))
	require.Equal(t, empty+":1:1: it defines no classes\n", notices.String())

	config := filepath.Join(t.TempDir(), "otpd.yaml")
	const good = "# Für José\ndev: true\nshards: 3\nlisten: 127.0.0.1:0\nbus: ''\nadmin: ''\ndata: " // and a folder
	for name, text := range map[string]string{
		"as it is":          good + "d",
		"a byte-order mark": "\ufeff" + good + "d",
		"UTF-16":            wide(good + "d"),
		"an old Mac":        strings.ReplaceAll(good+"d", "\n", "\r"),
		"a code page":       legacy.Replace(good + "d"),
		"no-break spaces":   strings.ReplaceAll(good, ": ", ":\u00a0") + "d",
	} {
		require.NoError(t, os.WriteFile(config, []byte(text), 0o600))
		c, _, err := parse([]string{"run", "-c", config})
		require.NoError(t, err, name)
		require.True(t, c.Run.Dev)
		require.Equal(t, 3, c.Run.Shards, name)
		require.Equal(t, "d", c.Run.Data, name)
	}
	require.NoError(t, os.WriteFile(config, []byte(legacy.Replace(good+"Straße")), 0o600))
	_, _, err = parse([]string{"run", "-c", config})
	require.ErrorContains(t, err, "[7:7] data: ")
	require.ErrorContains(t, err, "save it as UTF-8")
}
