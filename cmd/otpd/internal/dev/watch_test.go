package dev

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWatcherNoticesWhatMatters(t *testing.T) {
	t.Chdir(t.TempDir())
	w, err := newWatcher(".", io.Discard)
	require.NoError(t, err)
	defer w.close()
	w.setEmbedded([]string{filepath.Join(w.root, "items/*.json")})
	write := func(names ...string) { writeFiles(t, names...) }
	// A change of bots.otpd ends each case: events keep their order, so all others have arrived by then.
	expect := func(want change, what string) {
		t.Helper()
		write(botsFile + "~")
		require.NoError(t, os.Rename(botsFile+"~", botsFile))
		var got change
		for got&changedBots == 0 {
			select {
			case c := <-w.changes:
				got |= c
			case <-time.After(time.Minute):
				require.Fail(t, "no change was reported", what)
			}
		}
		require.Equal(t, want, got&^changedBots, what)
	}

	write("game_test.go", "notes.txt", ".#game.go", "game.go~", "page/.main.js.swp", "node_modules/x/y.go", dataDir+"/z.go", "items/notes.txt")
	expect(0, "files that are not part of the game")
	require.NoError(t, os.Rename("game.go~", "game.go"))
	expect(changedSource, "saved by renaming")
	write("rules/combat/hit.go")
	expect(changedSource, "in a new folder")
	write("rules/combat/hit.go")
	expect(changedSource, "there again")
	write("items/sword.json")
	expect(changedSource, "embedded")
	write("page/main.js", configFile)
	expect(changedPage|changedConfig, "page and settings")
	w.setPage("web")
	write("web/main.js")
	expect(changedPage, "the folder of Game.Page")
	w.setPage("")
	w.setEmbedded([]string{filepath.Join(w.root, "page")})
	write("page/dist/main.js")
	expect(changedSource, "a page that is served as it was embedded")
	require.NoError(t, os.Rename("rules", filepath.Join(t.TempDir(), "rules")))
	expect(changedSource, "a folder that was moved away")
}

func writeFiles(t *testing.T, names ...string) {
	for _, name := range names {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o777))
		require.NoError(t, os.WriteFile(name, []byte(name), 0o666))
	}
}

// requireWatched waits until exactly the given folders are watched, besides the root.
func requireWatched(t *testing.T, w *watcher, folders ...string) {
	t.Helper()
	want := []string{w.root}
	for _, folder := range folders {
		want = append(want, filepath.Join(w.root, folder))
	}
	require.EventuallyWithT(t, func(t *assert.CollectT) { require.ElementsMatch(t, want, w.events.WatchList()) }, 20*time.Second, time.Millisecond)
}

func TestIgnoredFoldersAreWatchedOnlyIfTheGameNeedsThem(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, "unity/ProjectSettings/ProjectVersion.txt", "unity/Library/a/b", "godot/.godot/a", "Library/a", "out/go/a.go", "out/art/a", "page/a/b", "logs/a")
	require.NoError(t, os.WriteFile(ignoreFile, []byte("out/\n/page\nlogs"), 0o666))
	w, err := newWatcher(".", io.Discard)
	require.NoError(t, err)
	defer w.close()
	want := []string{"unity", "unity/ProjectSettings", "godot", "Library", "page", "page/a"}
	requireWatched(t, w, want...)

	writeFiles(t, "unity/Temp/a", "godot/logs/a", "new/a")
	w.setEmbedded([]string{filepath.Join(w.root, "*.go"), filepath.Join(w.root, "out/go/*.go")})
	want = append(want, "new", "out", "out/go")
	requireWatched(t, w, want...)

	require.NoError(t, os.WriteFile(ignoreFile+"~", []byte("out/"), 0o666))
	require.NoError(t, os.Rename(ignoreFile+"~", ignoreFile))
	requireWatched(t, w, append(want, "logs", "godot/logs")...)
}

func TestAtTheLimitOfWatchesTheGamesFoldersComeFirst(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	writeFiles(t, "art/a/x", "art/b/x", "art/c/x", "art/rules.go", "page/index.html", "rules/hit.go", "sound/x")
	events, err := fsnotify.NewWatcher()
	require.NoError(t, err)
	defer events.Close()
	var out bytes.Buffer
	w := &watcher{root: root, events: events, out: &out, folders: map[string]bool{}}
	w.embedded.Store(new([]string))
	w.page.Store(new(filepath.Join(root, pageDir)))
	w.begin = func(folder string) error {
		if has := events.WatchList(); len(has) == 4 && !slices.Contains(has, folder) {
			return syscall.ENOSPC
		}
		return events.Add(folder)
	}
	w.add(root)
	w.add(root)
	requireWatched(t, w, "art", "page", "rules")
	require.Equal(t, "Warning: changes in 4 folders, such as "+filepath.Join(root, "art/a")+", will be missed: the limit of watches is reached "+
		"(sysctl fs.inotify.max_user_watches).\nList the folders that the game does not need in .gitignore.\n", out.String())
}
