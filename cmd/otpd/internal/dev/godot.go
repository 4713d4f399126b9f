package dev

import (
	"io/fs"
	"path/filepath"

	"github.com/otpd/otpd/clients/godot"
	"github.com/otpd/otpd/do"
)

// godotDir is the folder of a game's Godot project.
const godotDir = "godot"

// writeGodot writes the addon and the game's classes, if the game has a Godot project.
func writeGodot(schema *do.Schema, generate func(*do.Schema) ([]byte, error)) error {
	if !exists(filepath.Join(godotDir, "project.godot")) {
		return nil
	}
	err := fs.WalkDir(godot.Addon, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := godot.Addon.ReadFile(name)
		if err != nil {
			return err
		}
		return writeIfChanged(filepath.Join(godotDir, name), text)
	})
	if err != nil {
		return err
	}
	script, err := generate(schema)
	if err != nil {
		return err
	}
	return writeIfChanged(filepath.Join(godotDir, "game.gd"), script)
}
