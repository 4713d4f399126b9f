package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/alecthomas/kong"
)

// Parsed is a parsed command line.
type Parsed struct {
	Context *kong.Context
	File    string // the configuration file, or ""
	Sources Sources
	// Warnings are about settings that are named without a value.
	Warnings []string
}

// Parse fills grammar, a struct for kong, from a command line and the environment, and withFile from the configuration file, too.
func Parse(grammar any, args []string, withFile bool, options ...kong.Option) (p Parsed, err error) {
	empty, restore := hideEmpty()
	defer restore()
	options = append(options, CommandLine()...)
	given := false
	if withFile {
		p.File, given = configFile(args)
	}
	if p.File, err = ExpandHome(p.File); err != nil {
		return p, fmt.Errorf("config: %w", err)
	}
	var file *File
	if p.File != "" {
		file, err = ReadFile(p.File)
		if err != nil && (given || !os.IsNotExist(err)) {
			return p, err
		}
		if err == nil {
			options = append(options, kong.Resolvers(file))
		}
	}
	parser, err := kong.New(grammar, options...)
	if err != nil {
		return p, err
	}
	if p.Context, err = parser.Parse(args); err == nil {
		p.Sources, err = Finish(p.Context, file)
		p.Warnings = blanks(file, empty, p.Sources)
	} else if failed, ok := errors.AsType[*kong.ParseError](err); ok && errors.Is(err, ErrConfig) {
		sources, _ := Finish(failed.Context, file) // the first error is the one to report
		err = sources.Locate(err)
	}
	return p, err
}

// hideEmpty unsets empty environment variables, which Docker Compose and others pass for variables that are not set, until restore is
// called.
func hideEmpty() (names []string, restore func()) {
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); value == "" && strings.HasPrefix(name, "OTPD_") {
			_ = os.Unsetenv(name) // it fails only for an empty name
			names = append(names, name)
		}
	}
	return names, func() {
		for _, name := range names {
			_ = os.Setenv(name, "")
		}
	}
}

// configFile returns the file of -c or --config, else the first existing file of the usual places. It is needed before the
// command line is parsed, because its values are defaults of flags.
func configFile(args []string) (path string, given bool) {
	for i, a := range args {
		switch {
		case (a == "-c" || a == "--config") && i+1 < len(args):
			return args[i+1], true
		case strings.HasPrefix(a, "--config="):
			return strings.TrimPrefix(a, "--config="), true
		case strings.HasPrefix(a, "-c") && !strings.HasPrefix(a, "--") && len(a) > 2:
			return strings.TrimPrefix(a[2:], "="), true
		}
	}
	if p := os.Getenv("OTPD_CONFIG"); p != "" {
		return p, true
	}
	places := []string{"otpd.yaml"}
	if dir, err := os.UserConfigDir(); err == nil {
		places = append(places, filepath.Join(dir, "otpd", "otpd.yaml"))
	}
	for _, p := range append(places, "/etc/otpd/otpd.yaml") {
		if _, err := os.Stat(p); err == nil {
			return p, false
		}
	}
	return "", false
}
