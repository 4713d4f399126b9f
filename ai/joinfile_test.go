package ai

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJoinFileAsPeopleSaveIt(t *testing.T) {
	const url = "nats://token@127.0.0.1:1"
	path := filepath.Join(t.TempDir(), "join.url")
	l := &link{url: "file:" + path}

	for _, saved := range []string{url, url + "\r\n", "\ufeff" + url + "\n"} {
		require.NoError(t, os.WriteFile(path, []byte(saved), 0o600))
		address, err := l.address()
		require.NoError(t, err)
		require.Equal(t, url, address)
	}

	for want, saved := range map[string]string{
		"is in UTF-16: save it as UTF-8":     "\xff\xfen\x00a\x00",
		"UTF-16 without a byte-order mark":   "n\x00a\x00",
		"a join file may have at most 1 MiB": url + strings.Repeat(" ", 1<<20),
	} {
		require.NoError(t, os.WriteFile(path, []byte(saved), 0o600))
		_, err := l.address()
		require.ErrorContains(t, err, want)
		require.False(t, l.mayPass(err), "waiting for the daemon does not help")
	}
}
