package dev

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/otpd/otpd/clients/godot"
	"github.com/otpd/otpd/cmd/otpd/internal/dev/godotmap"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/tiledmap"
)

// godotDir is the folder of a game's Godot project.
const godotDir = "godot"

// writeGodot writes the addon, the game's classes and its maps, if the game has a Godot project.
func writeGodot(dir string, schema *do.Schema, generate func(*do.Schema) ([]byte, error)) error {
	if !hasGodot(dir) {
		return nil
	}
	if err := writeTree(filepath.Join(dir, godotDir), godot.Addon); err != nil {
		return err
	}
	script, err := generate(schema)
	if err != nil {
		return err
	}
	if err := writeIfChanged(filepath.Join(dir, godotDir, "game.gd"), script); err != nil {
		return err
	}
	return writeMapScenes(filepath.Join(dir, godotDir))
}

// mapSuffix ends the name of a scene that is made from a map: village.tmx.gen.tscn is maps/village.tmx.
const mapSuffix = ".gen.tscn"

// writeMapScenes renews the scenes of maps. It creates none, since a project may have its own way of reading maps.
func writeMapScenes(project string) error {
	maps := os.DirFS(filepath.Join(project, "maps"))
	names, _ := fs.Glob(os.DirFS(project), "*.tm[xj]"+mapSuffix) // the pattern is valid

	for _, name := range names {
		picture, err := tiledmap.LoadPicture(maps, strings.TrimSuffix(name, mapSuffix))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}

		scene, err := godotmap.Scene(picture, "res://maps")
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := writeIfChanged(filepath.Join(project, name), scene); err != nil {
			return err
		}
	}
	return nil
}
