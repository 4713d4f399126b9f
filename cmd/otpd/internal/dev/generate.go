package dev

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/otpd/otpd/do"
)

// Generators turn a game's classes into source code for its clients.
type Generators struct {
	TypeScript func(*do.Schema) ([]byte, error)
	GDScript   func(*do.Schema) ([]byte, error)
	CSharp     func(schema *do.Schema, namespace string) ([]byte, error)
}

// Write writes the classes and the client library for each client that the game in dir has.
func (g Generators) Write(dir string, schema *do.Schema, notices io.Writer) error {
	if err := writeTypes(dir, schema, g.TypeScript); err != nil {
		return err
	}
	if err := writeGodot(dir, schema, g.GDScript); err != nil {
		return err
	}
	return g.writeUnity(dir, schema, notices)
}

// Generate compiles the game in the current folder, whose main package is pkg, and calls Write with its classes. It
// starts no server, and may run beside otpd dev.
func (g Generators) Generate(ctx context.Context, pkg string, notices io.Writer) error {
	if err := checkFolder(Config{}); err != nil {
		return err
	}
	if !hasScripts(".") && !hasGodot(".") && len(unityProjects(".")) == 0 {
		return errors.New("there is no client to write for: " +
			"this folder has no tsconfig.json, jsconfig.json, godot/project.godot or Unity project")
	}

	scratch, err := os.MkdirTemp("", "otpd-gen")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)

	program := filepath.Join(scratch, "game.exe") // Windows needs the extension
	if err := goBuild(ctx, pkg, program, false); err != nil {
		return err
	}

	schema, err := schemaOf(ctx, program, "")
	if err != nil {
		return err
	}
	return g.Write(".", schema, notices)
}

func hasScripts(dir string) bool {
	return exists(filepath.Join(dir, "jsconfig.json")) || exists(filepath.Join(dir, "tsconfig.json"))
}

func hasGodot(dir string) bool {
	return exists(filepath.Join(dir, godotDir, "project.godot"))
}
