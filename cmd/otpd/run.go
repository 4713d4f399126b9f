package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/cmd/otpd/internal/replay"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/logging"
	"github.com/otpd/otpd/internal/daemon/printable"
	whole "github.com/otpd/otpd/server"
	_ "github.com/otpd/otpd/tracing" // the daemon's spans
)

// runCmd is `otpd run`.
type runCmd struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"YAML file. Default: the first of OTPD_CONFIG, ./otpd.yaml, the user's configuration directory and /etc/otpd/otpd.yaml."`
	daemon.Config
}

// Run serves until SIGINT, or until SIGTERM and the players who were told of it have left, and reloads the configuration on SIGHUP.
func (c *runCmd) Run(k *kong.Context) error { return whole.Run(whole.Game{}, k.Args[1:]...) }

// configCmd is `otpd config`.
type configCmd struct {
	Default configDefaultCmd `cmd:"" help:"Print a configuration file with every key, its default and what it means."`
	Check   configCheckCmd   `cmd:"" help:"Check the configuration as run would, and report what is wrong."`
	Show    configShowCmd    `cmd:"" help:"Print the settings that run would use, and where each comes from. Secrets are hidden."`
}

type configDefaultCmd struct{}

// Run prints the default configuration.
func (configDefaultCmd) Run() error {
	_, err := fmt.Print(daemon.Default())
	return err
}

type configShowCmd struct {
	ConfigFile string      `name:"config" short:"c" placeholder:"FILE" help:"YAML file, as for run."`
	Config     unvalidated `embed:""`
}

// unvalidated is a Config without the method Validate, which kong would call: a configuration that run refuses is worth seeing, too.
type unvalidated daemon.Config

// Run prints the effective configuration.
func (c *configShowCmd) Run(sources daemon.Sources) error {
	_, err := fmt.Print(daemon.Show(daemon.Config(c.Config), sources))
	return err
}

type configCheckCmd struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"YAML file, as for run."`
	daemon.Config
}

// Run validates the configuration.
func (c *configCheckCmd) Run(parsed daemon.Parsed) error {
	notices, err := daemon.Check(untilSignal(), c.Config)
	for _, n := range append(parsed.Warnings, notices...) {
		fmt.Fprintln(os.Stderr, printable.Lines(n))
	}
	if err != nil {
		return err
	}
	if len(c.Warnings())+len(parsed.Warnings) > 0 {
		fmt.Println("the daemon would start, but some settings would have no effect")
		return nil
	}
	fmt.Println("the configuration is good")
	return nil
}

// exitStatus returns 2 for a wrong configuration and 1 for a failure.
func exitStatus(err error) int {
	if errors.Is(err, daemon.ErrConfig) {
		return 2
	}
	return 1
}

// logger logs to standard error.
func logger(l slog.Leveler, format string) *slog.Logger { return logging.New(l, format) }

// untilSignal returns a context that ends with SIGINT or SIGTERM.
func untilSignal() context.Context { return daemon.UntilSignal() }

// replayCmd is `otpd replay`.
type replayCmd struct {
	Dir    string `arg:"" type:"existingdir" help:"Directory of recordings, as --record writes them."`
	Core   string `help:"Only this core, such as stateserver-1."`
	Object string `help:"Only messages that name this DoID."`
	Quiet  bool   `help:"No messages, only a line for each core: inputs, outputs and a hash of both."`
}

// Run repeats the recorded inputs.
func (c *replayCmd) Run() error {
	return replay.Run(os.Stdout, replay.Options{Dir: c.Dir, Core: c.Core, Object: c.Object, Quiet: c.Quiet})
}
