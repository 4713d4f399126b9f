package dev

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWatcherNoticesWhatMatters(t *testing.T) {
	t.Chdir(t.TempDir())
	w, err := newWatcher(".")
	require.NoError(t, err)
	defer w.close()
	w.setEmbedded([]string{filepath.Join(w.root, "items/*.json")})
	write := func(names ...string) {
		for _, name := range names {
			require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o777))
			require.NoError(t, os.WriteFile(name, []byte(name), 0o666))
		}
	}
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
