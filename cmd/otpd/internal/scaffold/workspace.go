package scaffold

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/mod/modfile"
)

// ForeignWorkspace returns the go.work that applies in a module's folder without listing it, or "". Go refuses to build such a module.
func ForeignWorkspace(ctx context.Context, dir string) string {
	cmd := exec.CommandContext(ctx, "go", "env", "GOWORK")
	cmd.Dir = dir
	out, _ := cmd.Output() // a go command that fails says so at the first build
	file := string(bytes.TrimSpace(out))
	text, err := os.ReadFile(file)
	if err != nil || file == "off" {
		return ""
	}
	work, err := modfile.ParseWork(file, text, nil)
	if err != nil {
		return file
	}
	module, _ := os.Stat(dir) // nil is the same as no file
	for _, use := range work.Use {
		if !filepath.IsAbs(use.Path) {
			use.Path = filepath.Join(filepath.Dir(file), use.Path)
		}
		if used, err := os.Stat(use.Path); err == nil && os.SameFile(used, module) {
			return ""
		}
	}
	return file
}
