package dev

import (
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
	if err := writeTree(godotDir, godot.Addon); err != nil {
		return err
	}
	script, err := generate(schema)
	if err != nil {
		return err
	}
	return writeIfChanged(filepath.Join(godotDir, "game.gd"), script)
}
