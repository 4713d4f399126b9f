package layout

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The README is short, and its code is that of examples/chat, which browsers play in TestBrowsersChat.
func TestReadmeShowsChat(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile("../../../" + path)
		require.NoError(t, err)
		return string(text)
	}
	words := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	readme := read("README.md")
	require.LessOrEqual(t, strings.Count(readme, "\n"), 150)

	lines := 0
	for language, file := range map[string]string{"go": "main.go", "js": "index.html"} {
		source := words(read("examples/chat/" + file))
		blocks := regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(readme, -1)
		require.NotEmpty(t, blocks, language)
		for _, b := range blocks {
			for part := range strings.SplitSeq(b[1], "\n\n") {
				require.Contains(t, source, words(part))
			}
			lines += strings.Count(b[1], "\n")
		}
	}
	require.LessOrEqual(t, lines, 30)
}
