package layout

import (
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/zip"

	"github.com/otpd/otpd/internal/rig/tier"
)

// trackedFile is a file of the checkout, by its path below the root.
type trackedFile struct{ root, path string }

func (f trackedFile) Path() string                 { return f.path }
func (f trackedFile) Lstat() (fs.FileInfo, error)  { return os.Lstat(filepath.Join(f.root, f.path)) }
func (f trackedFile) Open() (io.ReadCloser, error) { return os.Open(filepath.Join(f.root, f.path)) }

// One file with a name that Windows reserves, or two that differ only in case, make go get fail for everybody.
func TestTrackedFilesAreLegalInAModule(t *testing.T) {
	tier.Integration(t) // it needs git, and a clone
	top := root(t)
	paths, err := exec.Command("git", "-C", top, "ls-files", "-z").Output()
	require.NoError(t, err)
	var files []zip.File
	for path := range strings.SplitSeq(strings.TrimSuffix(string(paths), "\x00"), "\x00") {
		f := trackedFile{top, path}
		if _, err := f.Lstat(); err == nil { // else it was deleted, and that is not committed yet
			files = append(files, f)
		}
	}
	checked, err := zip.CheckFiles(files)
	require.NoError(t, err)
	require.Contains(t, checked.Valid, "go.mod")
}
