package dev

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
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
	begin    func(folder string) error // events.Add, except in tests
	changes  chan change
	embedded atomic.Pointer[[]string]
	page     atomic.Pointer[string] // absolute; empty: the page is not served from the game's own files
	rescan   chan struct{}          // other folders may be needed
	out      io.Writer
	done     chan struct{}

	// Owned by run.
	folders map[string]bool // those that are watched
	warned  bool            // that some are not
}

func newWatcher(root string, out io.Writer) (*watcher, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	w := &watcher{root: root, changes: make(chan change), rescan: make(chan struct{}, 1), out: out, folders: map[string]bool{}, done: make(chan struct{})}
	w.embedded.Store(new([]string))
	w.page.Store(new(filepath.Join(root, pageDir)))
	if w.events, err = fsnotify.NewWatcher(); err != nil {
		return nil, fmt.Errorf("watch files: %w", nameLimit(err))
	}
	w.begin = w.events.Add
	w.add(root)
	go w.run()
	return w, nil
}

// setEmbedded gives the absolute patterns of files that are compiled into the game.
func (w *watcher) setEmbedded(patterns []string) {
	if !slices.Equal(*w.embedded.Swap(&patterns), patterns) {
		w.scanAgain()
	}
}

// setPage gives the folder from which the page is served, or "" for none.
func (w *watcher) setPage(folder string) {
	if folder != "" && !filepath.IsAbs(folder) {
		folder = filepath.Join(w.root, folder)
	}
	if *w.page.Swap(&folder) != folder {
		w.scanAgain()
	}
}

func (w *watcher) scanAgain() {
	select {
	case w.rescan <- struct{}{}:
	default:
	}
}

func (w *watcher) close() {
	_ = w.events.Close() // nothing is lost if that fails
	<-w.done
}

// add watches a folder and those below it, and returns the kinds of files that are there already.
func (w *watcher) add(folder string) (found change) {
	rules, missed := ignores{}, map[string]error{}
	used := map[string]bool{} // folders with files of the game in or below them
	var spare []string        // watched folders, whose watch a used one may take unless they are used, too
	// The separator makes WalkDir enter a folder that is a symbolic link.
	_ = filepath.WalkDir(folder+string(filepath.Separator), func(path string, entry fs.DirEntry, err error) error { // it returns no error
		path = filepath.Clean(path)
		switch {
		case err != nil: // gone meanwhile, or unreadable for the compiler, too
		case !entry.IsDir():
			kind, folder := w.classify(path), filepath.Dir(path)
			if found |= kind; kind == 0 {
				break
			}
			for f := folder; len(f) > len(w.root) && !used[f]; f = filepath.Dir(f) {
				used[f] = true
			}
			for len(spare) > 0 && used[spare[len(spare)-1]] {
				spare = spare[:len(spare)-1]
			}
			if err := missed[folder]; err != nil && len(spare) > 0 { // at the limit, the game's own files come first
				last := spare[len(spare)-1]
				_ = w.events.Remove(last) // it may be gone
				delete(w.folders, last)
				spare, missed[last] = spare[:len(spare)-1], err
				w.watch(folder, missed)
			}
		case w.ignored(path), rules.has(w.root, w.names(path)) && !w.needed(path):
			return filepath.SkipDir
		case w.watch(path, missed) && path != w.root:
			spare = append(spare, path)
		}
		return nil
	})
	if len(missed) > 0 && !w.warned {
		w.warned = true
		first := slices.Min(slices.Collect(maps.Keys(missed)))
		fmt.Fprintf(w.out, "Warning: changes in %d folders, such as %s, will be missed: %v.\nList the folders that the game does not need in %s.\n",
			len(missed), first, nameLimit(missed[first]), ignoreFile)
	}
	return found
}

// watch watches one folder, or notes in missed why it cannot.
func (w *watcher) watch(folder string, missed map[string]error) bool {
	delete(missed, folder)
	err := w.begin(folder)
	if err == nil {
		w.folders[folder] = true
	} else if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		missed[folder] = err
	}
	return err == nil
}

// nameLimit says which of the system's limits an error of watching means.
func nameLimit(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC):
		return errors.New("the limit of watches is reached (sysctl fs.inotify.max_user_watches)")
	case errors.Is(err, syscall.EMFILE) && runtime.GOOS == "linux":
		return errors.New("the limit of programs that watch files is reached (sysctl fs.inotify.max_user_instances)")
	case errors.Is(err, syscall.EMFILE):
		return errors.New("the limit of open files is reached (ulimit -n)")
	}
	return err
}

// names splits a path below the root.
func (w *watcher) names(path string) []string {
	return strings.FieldsFunc(filepath.ToSlash(strings.TrimPrefix(filepath.FromSlash(path), w.root)), func(r rune) bool { return r == '/' })
}

// needed reports whether a folder has, or leads to, files of the game or of its page. Generated ones are often ignored by git.
func (w *watcher) needed(folder string) bool {
	names := w.names(folder)
	return slices.ContainsFunc(append([]string{*w.page.Load()}, *w.embedded.Load()...), func(pattern string) bool {
		want := w.names(pattern)
		n := min(len(want), len(names))
		return pattern != "" && slices.EqualFunc(want[:n], names[:n], matchName)
	})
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
			c = w.add(w.root) & (changedSource | changedPage)
		case <-w.rescan:
			w.add(w.root)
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
	if filepath.Base(e.Name) == ignoreFile {
		w.scanAgain()
	}
	if e.Op == fsnotify.Chmod || w.ignored(e.Name) {
		return 0
	}
	if info, err := os.Stat(e.Name); err == nil && info.IsDir() {
		if !e.Has(fsnotify.Create) {
			return 0
		}
		return w.add(e.Name)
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

const ignoreFile = ".gitignore"

// unityCaches are the folders that Unity fills beside its ProjectSettings. Godot's are hidden.
const unityCaches = "/Library\n/Temp\n/Logs\n/obj\n"

// ignoreRule is a line of a .gitignore, as far as it concerns folders: see gitignore(5).
type ignoreRule struct {
	names  []string // patterns as of path.Match, or ** for any number of folders
	negate bool
}

func parseIgnore(text string) (rules []ignoreRule) {
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line, negate := strings.CutPrefix(strings.TrimRight(line, " \r\n"), "!")
		if line = strings.TrimSuffix(line, "/"); line == "" || line[0] == '#' {
			continue
		}
		if !strings.Contains(line, "/") {
			line = "**/" + line
		} else if strings.HasSuffix(line, "/**") { // what is in a folder, but not that folder
			line += "/*"
		}
		rules = append(rules, ignoreRule{strings.Split(strings.ReplaceAll(strings.TrimPrefix(line, "/"), "[!", "[^"), "/"), negate})
	}
	return rules
}

// matches reports whether the rule is about a folder, given by its names below that of the .gitignore.
func (r ignoreRule) matches(names []string) bool {
	rule, name := 0, 0
	for star, from := -1, 0; name < len(names); {
		switch {
		case rule < len(r.names) && r.names[rule] == "**":
			star, from = rule, name
			rule++
		case rule < len(r.names) && matchName(r.names[rule], names[name]):
			rule, name = rule+1, name+1
		case star >= 0: // the last ** takes one more folder
			from++
			rule, name = star+1, from
		default:
			return false
		}
	}
	return rule == len(r.names)
}

func matchName(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // as in git, a wrong pattern matches nothing
	return ok
}

// ignores has the rules of each folder that was asked for.
type ignores map[string][]ignoreRule

// has reports whether a folder below root, given by its names, is ignored, or is in one that is.
func (all ignores) has(root string, names []string) bool {
	for end := range names {
		ignored, folder := false, root
		for begin, name := range names[:end+1] { // the last rule that matches decides, and those of deeper folders come later
			for _, rule := range all.of(folder) {
				if rule.matches(names[begin : end+1]) {
					ignored = !rule.negate
				}
			}
			folder = filepath.Join(folder, name)
		}
		if ignored {
			return true
		}
	}
	return false
}

func (all ignores) of(folder string) []ignoreRule {
	if _, known := all[folder]; !known {
		text, _ := os.ReadFile(filepath.Join(folder, ignoreFile)) // most folders have none
		if all[folder] = parseIgnore(string(text)); exists(filepath.Join(folder, unityMarker)) {
			all[folder] = append(parseIgnore(unityCaches), all[folder]...)
		}
	}
	return all[folder]
}
