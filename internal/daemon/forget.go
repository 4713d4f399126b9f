package daemon

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// ForgetWorld removes the files in which a daemon has saved its objects. They do not fit a restored database. The
// caller has locked the directory.
func ForgetWorld(data string) error {
	for _, name := range []string{nextWorldFile, endWorldFile, newWorldFile, worldFile} {
		if err := os.Remove(filepath.Join(data, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
