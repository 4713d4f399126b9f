package server

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestExportPageCopiesOnlyWhatIsNotOnDisk(t *testing.T) {
	dir := t.TempDir()
	copied, named := filepath.Join(dir, "copied"), filepath.Join(dir, "named")
	require.NoError(t, exportPage(fstest.MapFS{"index.html": {Data: []byte("hello")}}, copied))
	require.FileExists(t, filepath.Join(copied, "index.html"))

	onDisk, err := fs.Sub(os.DirFS(dir), "copied")
	require.NoError(t, err)
	require.NoError(t, exportPage(onDisk, named))
	folder, err := os.ReadFile(named)
	require.NoError(t, err)
	require.Equal(t, copied, string(folder))
}
