package dev

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/otpd/otpd/clients/godot"
	"github.com/otpd/otpd/clients/typescript"
	"github.com/otpd/otpd/do"
)

// clientDir is the folder in typesDir that has the npm package @otpd/client.
const clientDir = "client"

// writeTypes writes the game's types and the client library that they refer to, if the game has a project in JavaScript or TypeScript.
func writeTypes(schema *do.Schema, generate func(*do.Schema) ([]byte, error)) error {
	if !exists("jsconfig.json") && !exists("tsconfig.json") {
		return nil
	}
	if err := writeTree(filepath.Join(typesDir, clientDir), typescript.Package); err != nil {
		return err
	}
	types, err := generate(schema)
	if err != nil {
		return err
	}
	return writeIfChanged(filepath.Join(typesDir, "game.ts"), types)
}

// writeTree copies a client library into a folder.
func writeTree(dir string, library fs.FS) error {
	return fs.WalkDir(library, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(library, name)
		if err == nil && name == "package.json" {
			text, err = withoutTools(text)
		}
		if err != nil {
			return err
		}
		return writeIfChanged(filepath.Join(dir, name), text)
	})
}

// withoutTools removes from a package.json what builds the package. npm would install that for a package in a folder.
func withoutTools(text []byte) ([]byte, error) {
	var manifest map[string]json.RawMessage
	if err := json.Unmarshal(text, &manifest); err != nil {
		return nil, err
	}
	delete(manifest, "devDependencies")
	delete(manifest, "scripts")
	return json.MarshalIndent(manifest, "", "  ")
}

// writeIfChanged leaves an equal file alone, because Vite reloads the page when one is written. Readers never see half a file.
func writeIfChanged(path string, text []byte) error {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	if err := os.WriteFile(path+"~", text, 0o666); err != nil {
		return err
	}
	return os.Rename(path+"~", path)
}

// godotDir is the folder of a game's Godot project.
const godotDir = "godot"

// writeGodot writes the addon and the game's classes, if the game has a Godot project.
func writeGodot(schema *do.Schema, generate func(*do.Schema) ([]byte, error)) error {
	if !exists(filepath.Join(godotDir, "project.godot")) {
		return nil
	}
	if err := writeTree(godotDir, godot.Addon); err != nil {
		return err
	}
	script, err := generate(schema)
	if err != nil {
		return err
	}
	return writeIfChanged(filepath.Join(godotDir, "game.gd"), script)
}
