package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/otpd/otpd/cmd/otpd/internal/dev"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/daemon"
)

// genCmd is `otpd gen`.
type genCmd struct {
	Package string `default:"." help:"The game's main package, such as ./cmd/server."`
}

// Run writes what otpd dev writes after each build.
func (c genCmd) Run(notices noticeWriter) error {
	if err := clientGenerators().Generate(daemon.UntilSignal(), c.Package, notices); err != nil {
		return fmt.Errorf("gen: %w", err)
	}
	return nil
}

func clientGenerators() dev.Generators {
	return dev.Generators{
		TypeScript: func(s *do.Schema) ([]byte, error) { return schemaTSCmd{Strict: true}.module(s, nil) },
		GDScript:   func(s *do.Schema) ([]byte, error) { return gdScript(s, dc.GDScriptOptions{}) },
		CSharp: func(s *do.Schema, namespace string) ([]byte, error) {
			return schemaCSCmd{Namespace: namespace}.file(s, nil)
		},
	}
}

// generateForNewGame is otpd gen without the compiler: in a new game, deployed.dc has exactly the classes of the code.
func generateForNewGame(dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, "deployed.dc"))
	if err != nil {
		return err
	}

	schema, err := do.ParseSchema(text)
	if err != nil {
		return err
	}
	return clientGenerators().Write(dir, schema, io.Discard)
}
