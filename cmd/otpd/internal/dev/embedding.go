package dev

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/module"

	"github.com/otpd/otpd/internal/web/static"
)

// embedding has the paths that go:embed patterns match, relative to the game's folder. The value says whether one of
// these patterns has the prefix all:. It repeats Go's rules, because go list gives no reasons, and is too slow to run
// whenever a file is saved.
type embedding map[string]bool

// matchPatterns takes the result of embedPatterns.
func matchPatterns(patterns []string) embedding {
	root, _ := os.Getwd() // if it fails, nothing matches
	e := embedding{}
	for i, pattern := range withoutAll(patterns) {
		relative, _ := filepath.Rel(root, pattern)
		matches, _ := filepath.Glob(relative) // the compiler reports a wrong pattern
		for _, match := range matches {
			e[match] = e[match] || pattern != patterns[i]
		}
	}
	return e
}

// withoutAll removes the prefix all: from the result of embedPatterns.
func withoutAll(patterns []string) (plain []string) {
	for _, pattern := range patterns {
		plain = append(plain, strings.Replace(pattern, "/all:", "/", 1))
	}
	return plain
}

// checkEmbedding warns of the files of the page that the built program will lack, or serve in an old version.
func (w *warnings) checkEmbedding(patterns []string, shown pageSource) {
	e := matchPatterns(patterns)
	switch {
	case usesVite():
		nested, _ := filepath.Glob("*/public") // the pattern is valid
		for _, public := range append(nested, "public") {
			if exists(filepath.Join(public, "..", "index.html")) { // Vite's build copies it into the page
				all, direct := e[pageDir]
				w.checkFiles(public, embedding{public: all || !direct})
			}
		}
	case shown.folder == pageDir:
		w.checkFiles(pageDir, e)
	case shown.digest != "":
		for folder := range e {
			if exists(filepath.Join(folder, "index.html")) {
				w.checkFiles(folder, e)
			}
		}
	}
}

// toolFile matches the names of files that no page asks for.
var toolFile = regexp.MustCompile(`^\.(git|hg|svn|bzr|env|DS_Store|#)|(~|\.sw.|\.go)$|^node_modules$`)

func (w *warnings) checkFiles(folder string, e embedding) {
	entries, _ := os.ReadDir(folder) // a game need not have a page
	for _, entry := range entries {
		if toolFile.MatchString(entry.Name()) {
			continue
		}

		path := filepath.Join(folder, entry.Name())
		switch reason := e.leavesOut(path, entry); {
		case reason != "":
			w.warn("the built program will lack %q: %s.", filepath.ToSlash(path), reason)
		case entry.IsDir():
			w.checkFiles(path, e)
		case isStaleBrotli(path):
			w.warn("%q is older than its original, and the built program may serve it: compress again, or delete it.",
				filepath.ToSlash(path))
		}
	}
}

// leavesOut says why Go does not embed a file or folder, or returns "".
func (e embedding) leavesOut(path string, entry fs.DirEntry) string {
	switch {
	case module.CheckFilePath(entry.Name()) != nil:
		return "Go cannot embed this name, so rename it with only letters, digits, spaces, dots and hyphens"
	case !entry.IsDir() && !entry.Type().IsRegular():
		return "Go embeds no links, so copy the files there"
	case entry.IsDir() && exists(filepath.Join(path, "go.mod")):
		return "Go embeds no folder that has a go.mod"
	}

	reason, hidden := "no go:embed pattern includes it", false
	for above := path; above != "."; above = filepath.Dir(above) {
		if all, matched := e[above]; matched && (all || !hidden) {
			return ""
		} else if matched {
			reason = "for names that begin with _ or a dot, write all: before the go:embed pattern"
		}
		hidden = hidden || strings.IndexAny(filepath.Base(above), "._") == 0
	}

	for match := range e {
		if strings.HasPrefix(match, path+string(filepath.Separator)) {
			return "" // some of the folder's files are embedded
		}
	}
	return reason
}

func isStaleBrotli(path string) bool {
	name, isBrotli := strings.CutSuffix(path, ".br")
	if !isBrotli {
		return false
	}

	packed, err := os.Stat(path)
	if err != nil {
		return false
	}

	original, err := os.Stat(name)
	return err == nil && static.Outdated(packed, original)
}

// checkCase warns of a request that finds its file only on a disk that ignores letter case.
func (w *warnings) checkCase(files fs.FS, urlPath string) {
	asked, found := strings.Trim(urlPath, "/"), "."
	for name := range strings.SplitSeq(asked, "/") {
		entries, _ := fs.ReadDir(files, found) // after an error, nothing is found
		i := slices.IndexFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
		if i < 0 {
			i = slices.IndexFunc(entries, func(e fs.DirEntry) bool { return strings.EqualFold(e.Name(), name) })
		}
		if i < 0 {
			return
		}
		found = strings.TrimPrefix(found+"/"+entries[i].Name(), "./")
	}

	if found != asked {
		w.warn("the page asks for %q, but the file is %q: in the built program, letter case matters.", asked, found)
	}
}
