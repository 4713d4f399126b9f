package server

import (
	"io/fs"
	"os"
	"path/filepath"
)

// devPageVariable is set by otpd dev, which serves the page itself, when it runs a game with --print-schema. It is not a flag, because
// games that were built with an earlier release would refuse that.
const devPageVariable = "OTPD_DEV_PAGE"

// exportPage hands a page to otpd dev. If the page is on disk, path becomes a file with the name of its folder, so that edits show at
// once. Otherwise it becomes a folder with a copy.
func exportPage(page fs.FS, path string) error {
	if page == nil || path == "" {
		return nil
	}
	root, err := page.Open(".")
	if err != nil {
		return err
	}
	defer root.Close()
	if folder, ok := root.(*os.File); ok {
		name, err := filepath.Abs(folder.Name())
		if err != nil {
			return err
		}
		return os.WriteFile(path, []byte(name), 0o600)
	}
	return os.CopyFS(path, page)
}
