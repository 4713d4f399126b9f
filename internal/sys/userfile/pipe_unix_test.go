//go:build unix

package userfile

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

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
