package dev

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fsnotify/fsnotify"
)

// change is a set of kinds of files that have changed.
type change uint8

const (
	changedSource change = 1 << iota
	changedPage
	changedConfig
	changedBots
)

// settleTime gathers the events of one save. Editors write in several steps, and formatters write again.
const settleTime = 50 * time.Millisecond

// watcher reports changes below a folder. It watches folders and not files, so it also notices an editor that saves by renaming.
type watcher struct {
	root     string // absolute
	events   *fsnotify.Watcher
	changes  chan change
	embedded atomic.Pointer[[]string]
	page     atomic.Pointer[string] // absolute; empty: the page is not served from the game's own files
	folders  map[string]bool        // those that are watched. Owned by run.
	done     chan struct{}
}

func newWatcher(root string) (*watcher, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	w := &watcher{root: root, changes: make(chan change), folders: map[string]bool{}, done: make(chan struct{})}
	w.setEmbedded(nil)
	w.setPage(pageDir)
	if w.events, err = fsnotify.NewWatcher(); err != nil {
		return nil, fmt.Errorf("watch files: %w", err)
	}
	if _, err := w.add(root); err != nil {
		return nil, errors.Join(err, w.events.Close())
	}
	go w.run()
	return w, nil
}

// setEmbedded gives the absolute patterns of files that are compiled into the game.
func (w *watcher) setEmbedded(patterns []string) { w.embedded.Store(&patterns) }

// setPage gives the folder from which the page is served, or "" for none.
func (w *watcher) setPage(folder string) {
	if folder != "" && !filepath.IsAbs(folder) {
		folder = filepath.Join(w.root, folder)
	}
	w.page.Store(&folder)
}

func (w *watcher) close() {
	_ = w.events.Close() // nothing is lost if that fails
	<-w.done
}

// add watches a folder and those below it, and returns the kinds of files that are there already.
func (w *watcher) add(folder string) (found change, err error) {
	// The separator makes WalkDir enter a folder that is a symbolic link.
	err = filepath.WalkDir(folder+string(filepath.Separator), func(path string, entry fs.DirEntry, err error) error {
		path = filepath.Clean(path)
		switch {
		case err != nil: // gone meanwhile, or unreadable for the compiler, too
		case !entry.IsDir():
			found |= w.classify(path)
		case w.ignored(path):
			return filepath.SkipDir
		default:
			if err := w.events.Add(path); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
				return fmt.Errorf("watch %s: %w", path, err)
			}
			w.folders[path] = true
		}
		return nil
	})
	return found, err
}

func (w *watcher) run() {
	defer close(w.done)
	var (
		pending change
		settled <-chan time.Time
		out     chan change // nil until pending has settled
	)
	for {
		var c change
		select {
		case e, ok := <-w.events.Events:
			if !ok {
				return
			}
			c = w.handle(e)
		case _, ok := <-w.events.Errors: // events were lost
			if !ok {
				return
			}
			c, _ = w.add(w.root)
			c &= changedSource | changedPage
		case <-settled:
			out = w.changes
		case out <- pending:
			pending, out = 0, nil
		}
		if c != 0 {
			pending, settled, out = pending|c, time.After(settleTime), nil
		}
	}
}

func (w *watcher) handle(e fsnotify.Event) change {
	if e.Op == fsnotify.Chmod || w.ignored(e.Name) {
		return 0
	}
	if info, err := os.Stat(e.Name); err == nil && info.IsDir() {
		if !e.Has(fsnotify.Create) {
			return 0
		}
		found, err := w.add(e.Name)
		if err != nil {
			fmt.Fprintln(os.Stderr, "Changes in this folder will be missed:", err)
		}
		return found
	}
	if w.folders[e.Name] { // removed or renamed, with whatever was in it
		delete(w.folders, e.Name)
		return cmp.Or(w.classify(filepath.Join(e.Name, "any")), changedSource)
	}
	return w.classify(e.Name)
}

// ignored reports whether a path is hidden, generated, or an editor's temporary file.
func (w *watcher) ignored(path string) bool {
	name := filepath.Base(path)
	switch {
	case path == w.root:
		return false
	case name == "node_modules", path == filepath.Join(w.root, dataDir), path == filepath.Join(w.root, typesDir, clientDir):
		return true
	}
	return name[0] == '.' || name[0] == '#' || name == "4913" || strings.HasSuffix(name, "~") || strings.Contains(name, "___jb_")
}

func (w *watcher) classify(path string) change {
	name, _ := filepath.Rel(w.root, path) // both are absolute
	page := *w.page.Load()
	switch {
	case w.ignored(path), strings.HasSuffix(name, "_test.go"):
		return 0
	case name == configFile:
		return changedConfig
	case name == botsFile:
		return changedBots
	case filepath.Ext(name) == ".go", slices.Contains([]string{"go.mod", "go.sum", "go.work"}, name):
		return changedSource
	case page != "" && strings.HasPrefix(path, page+string(filepath.Separator)): // it may be embedded, but is served from disk here
		return changedPage
	case w.isEmbedded(path):
		return changedSource
	}
	return 0
}

// isEmbedded reports whether a pattern matches the file or one of its folders.
func (w *watcher) isEmbedded(path string) bool {
	for ; len(path) > len(w.root); path = filepath.Dir(path) {
		for _, pattern := range *w.embedded.Load() {
			// The root is not a pattern, whatever characters it has.
			pattern = strings.TrimPrefix(filepath.FromSlash(pattern), w.root)
			if ok, _ := filepath.Match(pattern, path[len(w.root):]); ok {
				return true
			}
		}
	}
	return false
}
