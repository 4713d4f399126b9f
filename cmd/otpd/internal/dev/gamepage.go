package dev

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// pageVariable tells server.Main where to put Game.Page: see server/devpage.go.
const pageVariable = "OTPD_DEV_PAGE"

// pageSource says where the page of a build is.
type pageSource struct {
	folder string
	digest string // of a copy of embedded files; empty: folder has the originals, which may change
}

// needsExport reports whether the game has to be asked for its page. The folder page is served from disk although it is embedded, so that
// a change needs no build.
func needsExport(embedded []string) bool {
	folder, _ := filepath.Abs(pageDir) // if it fails, nothing matches
	embedsFolder := slices.ContainsFunc(embedded, func(pattern string) bool {
		return filepath.Ext(pattern) != ".go" && strings.HasPrefix(filepath.Clean(pattern)+string(filepath.Separator), folder+string(filepath.Separator))
	})
	return !usesVite() && (!embedsFolder || !exists(pageDir+"/index.html"))
}

// readExport returns the page that a game has exported to path. A game without Game.Page, or built with an earlier release, has none.
func readExport(path string) (pageSource, error) {
	info, err := os.Stat(path)
	if err != nil {
		return pageSource{folder: pageDir}, nil
	}
	if !info.IsDir() {
		folder, err := os.ReadFile(path)
		return pageSource{folder: string(folder)}, err
	}
	sum, files := sha256.New(), os.DirFS(path)
	err = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, name)
		fmt.Fprintf(sum, "%q %x\n", name, sha256.Sum256(content))
		return err
	})
	return pageSource{folder: path, digest: string(sum.Sum(nil))}, err
}

// showPage serves the page of the build that is live, and reloads open pages if it is another one.
func (s *session) showPage(next pageSource) {
	before := s.shown
	if usesVite() || s.viteStarted || next == before {
		return
	}
	s.shown = next
	s.page.setFiles(folderHandler(next.folder))
	if next.digest == "" {
		s.watcher.setPage(next.folder)
	} else {
		s.watcher.setPage("")
	}
	if next.digest == "" || next.digest != before.digest {
		s.page.reload()
	}
}
