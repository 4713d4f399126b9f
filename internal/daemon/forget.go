package daemon

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// MemoryFiles returns the names of the files in which a daemon saves its objects.
func MemoryFiles() []string {
	return []string{crashesFile, spareWorldFile, nextWorldFile, endWorldFile, newWorldFile, worldFile}
}

// ForgetWorld removes the files in which a daemon has saved its objects. They do not fit a restored database. The
// caller has locked the directory.
func ForgetWorld(data string) error {
	for _, name := range MemoryFiles() {
		if err := os.Remove(filepath.Join(data, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
