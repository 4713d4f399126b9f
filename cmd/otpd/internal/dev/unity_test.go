package dev

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
)

// tree has the contents of files by their paths.
type tree map[string]string

func (files tree) create(t *testing.T) (dir string) {
	dir = t.TempDir()
	for name, text := range files {
		require.NoError(t, writeIfChanged(filepath.Join(dir, name), []byte(text)))
	}
	return dir
}

func readTree(t *testing.T, dir string) tree {
	files := tree{}
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(text)
		return err
	}))
	return files
}

var namespaceOnly = Generators{CSharp: func(_ *do.Schema, namespace string) ([]byte, error) {
	return []byte(namespace), nil
}}

func outdatedClasses(t *testing.T) string {
	source, err := dc.CSharp(do.NewRegistry().Schema(), "My.Net", nil)
	require.NoError(t, err)
	return string(source)
}

func TestUnityGetsOneFileOfClasses(t *testing.T) {
	old := outdatedClasses(t)
	wide := "\xff\xfe" + strings.Join(strings.Split(strings.ReplaceAll(old, "\n", "\r\n"), ""), "\x00")
	const manifest = `{"dependencies": {"net": "file:../../shared"}}`

	for name, c := range map[string]struct {
		has, written tree
		notice       string
	}{
		"new projects": {
			has:     tree{unityMarker: "", "a/b/" + unityMarker: "", ".old/" + unityMarker: ""},
			written: tree{"Assets/Game.cs": "Game", "u/Assets/Game.cs": "Game", "a/b/Assets/Game.cs": "Game"},
		},
		"moved": {
			has:     tree{"u/Assets/Net/All.cs": old, "u/Assets/Game.cs": "class Game {}"},
			written: tree{"u/Assets/Net/All.cs": "My.Net"},
		},
		"local package": {
			has:     tree{"u/Packages/manifest.json": manifest, "shared/A.cs": old},
			written: tree{"shared/A.cs": "My.Net"},
		},
		"not compiled": {
			has:     tree{"u/Assets/Old~/A.cs": old, "u/Assets/.A.cs": old, "u/Library/A.cs": old},
			written: tree{"u/Assets/Game.cs": "Game"},
		},
		"with the client": {
			has:     tree{"u/Packages/manifest.json": `{"dependencies": {"io.github.otpd.client": "0.7.0"}}`},
			written: tree{"u/Assets/Game.cs": "Game"},
		},
		"with a copy of the client": {
			has:     tree{"u/Packages/manifest.json": "{}", "u/Assets/Otpd/Otpd.asmdef": ""},
			written: tree{"u/Assets/Game.cs": "Game"},
		},
		"another client":   {has: tree{"u/Packages/manifest.json": manifest}, notice: "does not have the package"},
		"embedded package": {has: tree{"u/Packages/n/A.cs": old}, written: tree{"u/Packages/n/A.cs": "My.Net"}},
		"UTF-16":           {has: tree{"u/Assets/A.cs": wide}, written: tree{"u/Assets/A.cs": "My.Net"}},
		"the user's":       {has: tree{"u/Assets/Game.cs": "namespace Game {}"}, notice: "Game.cs is your own"},
		"a namesake":       {has: tree{"u/Assets/Code/game.cs": "class Game {}"}, notice: "game.cs is your own"},
		"two servers":      {has: tree{"u/Assets/A.cs": old, "u/Assets/B.cs": old}, notice: "B.cs are generated"},
	} {
		t.Run(name, func(t *testing.T) {
			c.has["u/"+unityMarker] = ""
			dir := c.has.create(t)

			var notices strings.Builder
			require.NoError(t, namespaceOnly.Write(dir, nil, &notices))
			require.Contains(t, notices.String(), c.notice)
			require.Equal(t, c.notice == "", notices.Len() == 0)

			maps.Copy(c.has, c.written)
			require.Equal(t, c.has, readTree(t, dir))
		})
	}
}

func TestUnityClassesMayBeLinked(t *testing.T) {
	dir := tree{unityMarker: "", "Assets/Own.cs": "", "shared/A.cs": outdatedClasses(t)}.create(t)
	for link, to := range map[string]string{"A.cs": "../shared/A.cs", "Shared": "../shared", "Circle": "."} {
		require.NoError(t, os.Symlink(to, filepath.Join(dir, "Assets", link)))
	}

	require.NoError(t, namespaceOnly.Write(dir, nil, t.Output()))
	require.Equal(t, tree{unityMarker: "", "Assets/Own.cs": "", "shared/A.cs": "My.Net"}, readTree(t, dir))
}
