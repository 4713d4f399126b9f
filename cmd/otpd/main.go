// Command otpd is the daemon and its tools in one binary: `otpd demo` shows a living world, `otpd run` serves one,
// `otpd replay` repeats a recorded run, `otpd bench` measures.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/collector"
	"github.com/otpd/otpd/internal/daemon/printable"
)

// cli is the command line. Each command's Run is in the file with its name.
type cli struct {
	Run        runCmd        `cmd:"" help:"Start the daemon with all server roles."`
	Demo       demoCmd       `cmd:"" help:"Show a living world: every role, an AI and bots over real QUIC, in one process."`
	DemoAI     demoAICmd     `cmd:"" name:"demo-ai" hidden:"" help:"The demo's AI as a process of its own; for demo --split."`
	Status     statusCmd     `cmd:"" help:"Show how the daemons of a cluster are, or a single one."`
	Partitions partitionsCmd `cmd:"" help:"Show which daemon has which partition, and move one."`
	Drain      drainCmd      `cmd:"" help:"End a daemon when its players have left."`
	Replay     replayCmd     `cmd:"" help:"Run recorded inputs again and show the messages."`
	Bench      benchCmd      `cmd:"" help:"Measure whole paths."`
	Conform    conformCmd    `cmd:"" help:"Test a client library with the conformance suite."`
	Config     configCmd     `cmd:"" help:"Print, show or check the configuration."`
	Schema     schemaCmd     `cmd:"" help:"Print, compare and convert schemas and .dc files."`
	Migrate    migrateCmd    `cmd:"" help:"Make a database fit a game's schema."`
	Version    versionCmd    `cmd:"" help:"Print the version."`

	sources daemon.Sources
}

func main() { os.Exit(execute(os.Args[1:])) }

// execute runs one command line and returns the exit status: 0, 1 for a failure, 2 for a wrong command line or configuration.
func execute(args []string) int {
	args = habits(args)
	forgetEmpty()
	c, k, err := parse(args)
	if err != nil {
		printError(err)
		return 2
	}
	defer collector.Start()()
	again := rereader(func() (daemon.Config, error) {
		c, _, err := parse(args)
		return c.Run.Config, err
	})
	if err := k.Run(again, c.sources); err != nil {
		printError(err)
		return exitStatus(err)
	}
	return 0
}

// printError prints the error that ends a command. It may quote what players have stored.
func printError(err error) { fmt.Fprintln(os.Stderr, "otpd:", printable.Lines(err.Error())) }

// parse parses a command line, with the configuration file of its command.
func parse(args []string) (*cli, *kong.Context, error) {
	c := new(cli)
	options := []kong.Option{
		kong.Name("otpd"),
		kong.Description("A distributed-object state server for online worlds."),
		kong.UsageOnError(),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
		kong.BindTo(os.Stdout, (*io.Writer)(nil)),
		kong.BindTo(os.Stderr, (*noticeWriter)(nil)),
	}
	options = append(options, daemon.CommandLine()...)
	path, given := configFile(args)
	path, err := daemon.ExpandHome(path)
	if err != nil {
		return c, nil, fmt.Errorf("config: %w", err)
	}
	var file *daemon.File
	if path != "" {
		file, err = daemon.ReadFile(path)
		if err != nil && (given || !os.IsNotExist(err)) {
			return c, nil, err
		}
		if err == nil {
			options = append(options, kong.Resolvers(file))
		}
	}
	parser, err := kong.New(c, options...)
	if err != nil {
		return c, nil, err
	}
	k, err := parser.Parse(args)
	c.Run.ConfigFile = path
	if err == nil {
		c.sources, err = daemon.Finish(k, file)
	} else if failed, ok := errors.AsType[*kong.ParseError](err); ok && errors.Is(err, daemon.ErrConfig) {
		sources, _ := daemon.Finish(failed.Context, file) // the first error is the one to report
		err = sources.Locate(err)
	}
	return c, k, err
}

// noticeWriter is where a command says what is not a part of its result.
type noticeWriter interface{ io.Writer }

// habits are words that people know from other programs: `help COMMAND`, and --version as a flag.
func habits(args []string) []string {
	switch {
	case len(args) == 1 && args[0] == "--version":
		return []string{"version"}
	case len(args) > 0 && args[0] == "help":
		return append(slices.Clone(args[1:]), "--help")
	}
	return args
}

// forgetEmpty unsets empty environment variables, which Docker Compose and others pass for variables that are not set.
func forgetEmpty() {
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); value == "" && strings.HasPrefix(name, "OTPD_") {
			_ = os.Unsetenv(name) // it fails only for an empty name
		}
	}
}

// configFile returns the file of -c or --config, else the first existing file of the usual places. It is needed before the
// command line is parsed, because its values are defaults of flags. Not all commands read one.
func configFile(args []string) (path string, given bool) {
	if len(args) == 0 || !slices.Contains([]string{"run", "drain", "status", "partitions"}, args[0]) &&
		(args[0] != "config" || !slices.Contains(args, "check") && !slices.Contains(args, "show")) {
		return "", false
	}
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

type versionCmd struct{}

// Run prints the module's version, the commit and the Go version.
func (versionCmd) Run() error {
	version, commit := "(devel)", ""
	if info, ok := debug.ReadBuildInfo(); ok {
		version = info.Main.Version
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				commit = " " + s.Value
			}
		}
	}
	fmt.Printf("otpd %s%s %s\n", version, commit, runtime.Version())
	return nil
}
