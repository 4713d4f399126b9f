//go:build unix

package userfile

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFilesWithoutASize(t *testing.T) {
	piped := func(write func(w *os.File)) ([]byte, error) {
		r, w, err := os.Pipe()
		require.NoError(t, err)
		defer r.Close()

		go func() {
			defer w.Close()
			write(w)
		}()
		return Read(fmt.Sprint("/dev/fd/", r.Fd()), Config)
	}

	contents, err := piped(func(w *os.File) { _, _ = w.WriteString(text) })
	require.NoError(t, err)
	require.Equal(t, text, string(contents))

	_, err = piped(func(w *os.File) {
		var closed error
		for closed == nil {
			_, closed = w.WriteString(strings.Repeat(text, 1000))
		}
	})
	require.ErrorContains(t, err, "has more than 1 MiB, but a configuration file may have at most 1 MiB")

	_, err = Read("/dev/zero", Export)
	require.ErrorIs(t, err, ErrWrongFile)
}

// A daemon reads its configuration more than once, and would take the drained pipe for an empty file.
func TestPipeHasTheSameContentsEachTime(t *testing.T) {
	for _, text := range []string{"data: one", "data: two"} { // the second pipe may get the path of the first
		r, w, err := os.Pipe()
		require.NoError(t, err)
		_, err = w.WriteString(text)
		require.NoError(t, err)
		require.NoError(t, w.Close())

		for range 2 {
			got, err := Read(fmt.Sprint("/dev/fd/", r.Fd()), Config)
			require.NoError(t, err)
			require.Equal(t, text, string(got))
		}
		require.NoError(t, r.Close())
	}
}

func TestDirectoryIsAWrongFile(t *testing.T) {
	_, err := Read(t.TempDir(), Join)
	require.ErrorIs(t, err, ErrWrongFile)
	require.ErrorContains(t, err, "cannot be a join file: it is a directory")
}
