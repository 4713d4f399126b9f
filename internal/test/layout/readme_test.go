package layout

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The README's code is that of examples/chat, which browsers play in TestBrowsersChat.
func TestReadmeShowsChat(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile("../../../" + path)
		require.NoError(t, err)
		return string(text)
	}
	words := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	readme := read("README.md")

	for language, file := range map[string]string{"go": "main.go", "js": "index.html"} {
		source := words(read("examples/chat/" + file))
		blocks := regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(readme, -1)
		require.NotEmpty(t, blocks, language)
		for _, b := range blocks {
			for part := range strings.SplitSeq(b[1], "\n\n") {
				require.Contains(t, source, words(part))
			}
		}
	}
}
