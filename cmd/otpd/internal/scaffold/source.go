package scaffold

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/semver"
)

const (
	otpdModule = "github.com/otpd/otpd"
	goVersion  = "1.26.0" // that of otpd's go.mod
)

// source says where a game gets package otpd from: a version of the module, or a checkout.
type source struct {
	version string
	sum     string // of the version, if it is known
	dir     string // absolute; empty for a version
}

// findSource returns the source of the running program, so that the game is built with the same otpd.
func findSource(checkout string) (source, error) {
	if checkout != "" {
		dir, err := filepath.Abs(checkout)
		if err != nil || !isCheckout(dir) {
			return source{}, fmt.Errorf("--otpd: %s is not a checkout of otpd", checkout)
		}
		return source{dir: dir}, nil
	}
	var own debug.Module
	if info, ok := debug.ReadBuildInfo(); ok {
		own = info.Main
	}
	if own.Sum != "" { // go install with a version
		return source{version: own.Version, sum: own.Sum}, nil
	}
	_, compiled, _, _ := runtime.Caller(0) // not absolute after -trimpath
	program, _ := os.Executable()
	here, _ := os.Getwd()
	for _, dir := range []string{compiled, program, here} {
		for ; filepath.IsAbs(dir) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if isCheckout(dir) {
				return source{dir: dir}, nil
			}
		}
	}
	if semver.IsValid(own.Version) && semver.Build(own.Version) == "" { // a release, without changes
		return source{version: own.Version}, nil
	}
	return source{}, errors.New("this otpd was built from a checkout that cannot be found: name its folder with --otpd")
}

func isCheckout(dir string) bool {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	return err == nil && modfile.ModulePath(text) == otpdModule
}

// moduleFiles returns a game's go.mod and go.sum, which go mod tidy completes.
func (s source) moduleFiles(module string) (mod, sum []byte, err error) {
	mod = fmt.Appendf(nil, "module %s\n\ngo %s\n\n", module, goVersion)
	if s.dir == "" {
		if s.sum != "" {
			sum = fmt.Appendf(nil, "%s %s %s\n", otpdModule, s.version, s.sum)
		}
		return fmt.Appendf(mod, "require %s %s\n", otpdModule, s.version), sum, nil
	}
	mod = fmt.Appendf(mod, "require %s v0.0.0\n\nreplace %[1]s => %s\n", otpdModule, modfile.AutoQuote(s.dir))
	sum, err = os.ReadFile(filepath.Join(s.dir, "go.sum"))
	return mod, sum, err
}
