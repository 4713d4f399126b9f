package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
)

// runCmd is `otpd run`.
type runCmd struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"YAML file; else OTPD_CONFIG, ./otpd.yaml, the user's configuration directory, /etc/otpd/otpd.yaml."`
	daemon.Config
}

// Run serves until SIGINT, or until SIGTERM and the players who were told of it have left, and reloads the configuration on SIGHUP.
func (c *runCmd) Run(again rereader) error {
	ctx, hurried := untilTerminated()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // registered before the start, so that a SIGHUP during it does not end the process
	level := new(slog.LevelVar)
	setLevel(level, c.LogLevel)
	log := logger(level, c.LogFormat)
	d, err := daemon.Start(ctx, c.Config, log)
	if err != nil && ctx.Err() != nil {
		log.Info("stopped before it was ready", "err", err)
		return nil
	}
	if err != nil {
		return err
	}
	for _, warning := range c.Warnings() {
		log.Warn(warning)
	}
	for _, a := range d.Addrs() {
		log.Info("clients connect by QUIC", "addr", a.String())
	}
	log.Info("ready", "config", c.ConfigFile, "data", c.Data, "admin", d.AdminAddr(), "bus", d.BusAddr())
	if c.Dev && len(d.Addrs()) > 0 {
		fmt.Print(next(d, c.Data))
	}
	for {
		err := c.serve(ctx, hurried, d, hangups, func() { reload(hurried, d, again, level, log) })
		var over daemon.StartOver
		if ctx.Err() != nil || !errors.As(err, &over) {
			return err
		}
		if d, err = d.Again(ctx, over); err != nil {
			return err
		}
		log.Info("ready again")
	}
}

// serve waits for the end of d, after a signal or because its terminal was closed. Other hangups reload the configuration.
func (c *runCmd) serve(ctx, hurried context.Context, d *daemon.Daemon, hangups <-chan os.Signal, reload func()) error {
	ended := make(chan error, 1)
	go func() { ended <- d.Wait() }()
	told := ctx.Done()
	for {
		select {
		case <-hangups:
			if !terminalIsGone(os.Stderr) {
				reload()
				continue
			}
		case <-told:
			told = nil
			if hurried.Err() == nil {
				o := c.Draining()
				o.Told = true
				d.Drain(o)
			}
			continue
		case <-hurried.Done():
		case err := <-ended:
			return err
		}
		return d.Stop()
	}
}

// rereader reads the present command line, environment and configuration file.
type rereader func() (daemon.Config, error)

// reload applies the settings that can change while the daemon runs.
func reload(ctx context.Context, d *daemon.Daemon, again rereader, level *slog.LevelVar, log *slog.Logger) {
	cfg, err := again()
	if err == nil {
		err = d.Reload(ctx, cfg)
	}
	if err != nil {
		log.Error("SIGHUP: nothing has changed: correct the configuration, and send it again", "err", err)
		return
	}
	log.Info("SIGHUP: the configuration was read again")
	setLevel(level, cfg.LogLevel)
}

// terminalIsGone reports whether f was a terminal that has been closed, which also sends a SIGHUP.
func terminalIsGone(f *os.File) bool {
	_, err := f.Write(nil)
	return errors.Is(err, syscall.EIO)
}

// configCmd is `otpd config`.
type configCmd struct {
	Default configDefaultCmd `cmd:"" help:"Print a configuration file with every key, its default and what it means."`
	Check   configCheckCmd   `cmd:"" help:"Read the configuration as run would, and say what is wrong."`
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
func (c *configCheckCmd) Run() error {
	notices, err := daemon.Check(untilSignal(), c.Config)
	for _, n := range notices {
		fmt.Fprintln(os.Stderr, printable.Lines(n))
	}
	if err != nil {
		return err
	}
	if len(c.Warnings()) > 0 {
		fmt.Println("the daemon would start, but not every setting would have its effect")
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

// setLevel takes a level by its name.
func setLevel(level *slog.LevelVar, name string) {
	if level.UnmarshalText([]byte(name)) != nil {
		level.Set(slog.LevelInfo)
	}
}

// logger logs to standard error: coloured lines on a terminal, else JSON, unless format says otherwise.
func logger(l slog.Leveler, format string) *slog.Logger {
	return slog.New(logHandler(os.Stderr, l, format, isTerminal(os.Stderr)))
}

// isTerminal reports whether f is a character device. That is accurate enough for colours.
func isTerminal(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
