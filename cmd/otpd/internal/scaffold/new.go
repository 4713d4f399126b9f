package scaffold

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/module"
)

// Config describes a new game.
type Config struct {
	// Name is the game's folder, whose last element is also the module's path. Or it is a module path such as example.com/ann/chess, whose
	// last element is the folder.
	Name     string
	Template string
	Checkout string    // the folder of otpd's source; empty: the source of this program
	Progress io.Writer // for the output of the go command
}

// ErrNoGo is the error if the go command is not installed.
var ErrNoGo = errors.New("the go command was not found: install Go from https://go.dev/dl, and add it to your PATH")

// New writes a game, fetches its dependencies, and returns its folder. The folder must be new or empty. After an error, or if ctx ends,
// everything that was written is removed again.
func New(ctx context.Context, cfg Config) (dir string, err error) {
	files, err := templateFiles(cfg.Template)
	if err != nil {
		return "", err
	}
	if _, err := exec.LookPath("go"); err != nil {
		return "", ErrNoGo
	}
	dir, modulePath, err := splitName(cfg.Name)
	if err != nil {
		return "", err
	}
	if err := checkModulePath(ctx, modulePath); err != nil {
		return "", err
	}
	if err := checkProgramName(gameName(modulePath), files); err != nil {
		return "", err
	}
	if err := checkEmpty(dir); err != nil {
		return "", err
	}
	files = renamed(files, cfg.Template, modulePath)
	from, err := findSource(cfg.Checkout)
	if err != nil {
		return "", err
	}
	if files["go.mod"], files["go.sum"], err = from.moduleFiles(modulePath); err != nil {
		return "", err
	}
	created, err := write(dir, files)
	if err == nil {
		err = tidy(ctx, dir, from, cfg.Progress)
	}
	if err != nil {
		for _, file := range slices.Backward(created) {
			_ = os.Remove(file) // a folder stays if somebody has put a file there meanwhile
		}
		return "", fmt.Errorf("%w; nothing was created", err)
	}
	return dir, nil
}

// renamed returns a template's files with the game's name and module path, in their names and contents.
func renamed(files map[string][]byte, template, modulePath string) map[string][]byte {
	game := gameName(modulePath)
	own := make(map[string][]byte, len(files))

	for name, text := range files {
		text = bytes.ReplaceAll(text, []byte(placeholder), []byte(game))
		text = bytes.ReplaceAll(text, []byte(templatePackages+template), []byte(modulePath))
		own[strings.ReplaceAll(name, placeholder, game)] = text
	}
	return own
}

// splitName returns the folder and the module path for Config.Name.
func splitName(name string) (dir, modulePath string, err error) {
	if host, _, ok := strings.Cut(name, "/"); ok && module.CheckPath(name) == nil {
		if _, err := os.Stat(host); err != nil {
			return gameName(name), name, nil
		}
	}
	if name == "" {
		return "", "", errors.New("the name is empty")
	}
	abs, err := filepath.Abs(name)
	return filepath.Clean(name), filepath.Base(abs), err
}

// gameName is the last element of a module path, without a major version.
func gameName(modulePath string) string {
	prefix, _, _ := module.SplitPathVersion(modulePath)
	return path.Base(prefix)
}

func checkModulePath(ctx context.Context, name string) error {
	if module.CheckImportPath(name) != nil || strings.ContainsAny(name[:1], "._") {
		return fmt.Errorf("%q cannot be the name of a Go module: use a to z, digits, - and _, as in my-game", name)
	}
	root, err := goEnv(ctx, "GOROOT")
	if err != nil {
		return err
	}
	reserved := []string{"all", "std", "tool", "toolchain", "work", "main", "C", otpdModule}
	if info, err := os.Stat(filepath.Join(root, "src", name)); err == nil && info.IsDir() || slices.Contains(reserved, name) {
		return fmt.Errorf("the name %q is reserved in Go: choose another one", name)
	}
	return nil
}

// checkProgramName refuses the name of something else in the game's folder. The go command could not write the program, and .gitignore
// would hide source files from git.
func checkProgramName(name string, files map[string][]byte) error {
	taken := []string{"gen", "otpd-data"}
	for file := range files {
		first, _, _ := strings.Cut(file, "/")
		taken = append(taken, first)
	}
	if slices.ContainsFunc(taken, func(t string) bool { return strings.EqualFold(t, name) }) {
		return fmt.Errorf("the game's program cannot be named %q, because the game has a folder or file of that name: choose another one", name)
	}
	return nil
}

// checkEmpty accepts a folder that is missing, empty, or a new git repository.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		if entry.Name() != ".git" && entry.Name() != ".DS_Store" {
			return fmt.Errorf("the folder %s is not empty (it contains %s): choose another name", dir, entry.Name())
		}
	}
	return nil
}

// write creates files and their folders, and returns what it has created, in order. It overwrites nothing.
func write(dir string, files map[string][]byte) (created []string, err error) {
	var mkdir func(dir string) error
	mkdir = func(dir string) error {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return err
		}
		if err := mkdir(filepath.Dir(dir)); err != nil {
			return err
		}
		created = append(created, dir)
		return os.Mkdir(dir, 0o777)
	}
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := mkdir(filepath.Dir(name)); err != nil {
			return created, err
		}
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
		if err != nil {
			return created, err
		}
		created = append(created, name)
		_, err = f.Write(text)
		if err := errors.Join(err, f.Close()); err != nil {
			return created, err
		}
	}
	return created, nil
}

// tidy downloads the game's dependencies.
func tidy(ctx context.Context, dir string, from source, progress io.Writer) error {
	cmd := exec.CommandContext(ctx, "go", "mod", "tidy")
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = dir, progress, progress, time.Second
	if from.sum != "" {
		// go.sum pins otpd to what was installed. The public checksum database would not know a fork or a private copy.
		private, err := goEnv(ctx, "GONOSUMDB")
		if err != nil {
			return err
		}
		cmd.Env = append(cmd.Environ(), "GONOSUMDB="+private+","+otpdModule)
	}
	err := cmd.Run()
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted")
	case err != nil:
		return fmt.Errorf("go mod tidy could not fetch the game's dependencies: %w", err)
	}
	return nil
}

func goEnv(ctx context.Context, name string) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "env", name).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("go env: %w: %s", err, bytes.TrimSpace(failed.Stderr))
	}
	return string(bytes.TrimSpace(out)), err
}
