package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// What is text is taken as it is written, though YAML would read a number or a truth value in it.
func TestTextOfAFileIsTakenAsItIsWritten(t *testing.T) {
	for text, want := range map[string]string{
		"version: 1.10":     "1.10",
		"version: 1.0 # v":  "1.0",
		"version: 007":      "007",
		"version: 1_000":    "1_000",
		"version: 0x10":     "0x10",
		"version: 1e3":      "1e3",
		"version: true":     "true",
		"version: .inf":     ".inf",
		"version: 2026-1-1": "2026-1-1",
		"version: '1.10'":   "1.10",
		"version: v1.10":    "v1.10",
	} {
		set, err := readFile([]byte("dev: true\n" + text + "\n"))
		require.NoError(t, err, text)
		require.Equal(t, want, set["version"], text)
		require.Equal(t, true, set["dev"])
	}
	set, err := readFile([]byte("bus_token: 12345678901234567890123456789\npartitions: 0x10\nversion:\n"))
	require.NoError(t, err)
	require.Equal(t, "12345678901234567890123456789", set["bus_token"])
	require.EqualValues(t, 16, set["partitions"])
	require.Nil(t, set["version"])
}

// Nothing of a file is passed over.
func TestFileIsOneDocument(t *testing.T) {
	for _, text := range []string{"", "# nothing\n", "dev: true\n", "---\ndev: true\n", "dev: true\n...\n", "# it\n---\n# begins\ndev: true\n"} {
		_, err := readFile([]byte(text))
		require.NoError(t, err, "%q", text)
	}
	_, err := readFile([]byte("dev: true\n---\nlisten: 127.0.0.1:0\n"))
	require.ErrorContains(t, err, "more than one document")
}

// A duration of 0 means something to several keys, and needs no unit; others do.
func TestDurationsOfAFile(t *testing.T) {
	set, err := readFile([]byte("heartbeat: 0\nidle_unload: '1h'\nflush_most:\n"))
	require.NoError(t, err)
	require.EqualValues(t, 0, set["heartbeat"])
	require.Equal(t, "1h", set["idle_unload"])
	for text, why := range map[string]string{
		"dev: true\nheartbeat: 30\n": `[2:12] heartbeat: time: missing unit in duration "30"`,
		"heartbeat: soon\n":          `[1:12] heartbeat: time: invalid duration "soon"`,
		"heartbeat: [1s]\n":          `[1:12] heartbeat: time: invalid duration "[1s]"`,
	} {
		_, err := readFile([]byte(text))
		require.ErrorContains(t, err, why)
	}
}

// A secret that YAML reads as something else is neither printed nor dropped.
func TestSecretsThatNeedQuotes(t *testing.T) {
	for _, value := range []string{"*CANARY", "!CANARY", "!!CANARY", "!CANARY x", "&CANARY", "|CANARY", ">CANARY", "@CANARY", "!!bool CANARY", "{CANARY}"} {
		for _, after := range []string{"", "\n", "\ndev: true\n"} {
			text := "bus_token: " + value + after
			_, err := readFile([]byte(text))
			require.Error(t, err, "%q", text)
			require.NotContains(t, err.Error(), "CANARY", "%q", text)
			if after != "" {
				require.ErrorContains(t, err, "quotes", "%q", text)
			}
		}
		set, err := readFile([]byte("bus_token: '" + value + "'\n"))
		require.NoError(t, err)
		require.Equal(t, value, set["bus_token"])
	}
	set, err := readFile([]byte("version: &v !!str one\nbus_token: *v\ndb: &none null\n"))
	require.NoError(t, err)
	require.Equal(t, "one", set["bus_token"])
}

func TestVariablesInBracketsNeedQuotes(t *testing.T) {
	for _, list := range []string{"[${SITE}, https://b.example]", "[https://b.example, ${SITE}]", "[https://${HOST}]", "[\n  ${SITE:-a},\n]"} {
		_, err := readFile([]byte("origins: " + list + "\n"))
		require.ErrorContains(t, err, "a variable needs quotes", list)
	}
	set, err := readFile([]byte(`origins: ["${SITE}", https://b.example]`))
	require.NoError(t, err)
	require.Equal(t, "${SITE},https://b.example", set["origins"])
}

// readFile returns the values of a configuration file by key.
func readFile(raw []byte) (map[string]any, error) {
	var f File
	err := f.parse(raw)
	return f.set, err
}
