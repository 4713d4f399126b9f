package commands

import (
	"fmt"
	"os"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
)

// ConfigCmd is `otpd config`.
type ConfigCmd struct {
	Default configDefaultCmd `cmd:"" help:"Print a configuration file with every key, its default and what it means."`
	Check   configCheckCmd   `cmd:"" help:"Check the configuration as a start would."`
	Show    configShowCmd    `cmd:"" help:"Print the settings that a start would use, and where each comes from. Secrets are hidden."`
}

// ConfigOfGame returns the command for a game's program, in which purely local settings imply dev mode. Only the
// check calls game.
func ConfigOfGame(game func() (daemon.Hosted, error)) ConfigCmd {
	return ConfigCmd{Check: configCheckCmd{game: game}}
}

type configDefaultCmd struct{}

// Run prints the default configuration.
func (configDefaultCmd) Run() error {
	_, err := fmt.Print(daemon.Default())
	return err
}

type configShowCmd struct {
	ConfigFile string      `name:"config" short:"c" placeholder:"FILE" help:"YAML file, as for a start."`
	Config     unvalidated `embed:""`
}

// unvalidated is a Config without the method Validate, which kong would call: a configuration that is refused is
// worth seeing, too.
type unvalidated daemon.Config

// Run prints the effective configuration.
func (c *configShowCmd) Run(sources daemon.Sources) error {
	_, err := fmt.Print(daemon.Show(daemon.Config(c.Config), sources))
	return err
}

type configCheckCmd struct {
	ConfigFile string      `name:"config" short:"c" placeholder:"FILE" help:"YAML file, as for a start."`
	Config     unvalidated `embed:""`

	game func() (daemon.Hosted, error) // nil in otpd
}

func (c *configCheckCmd) config() daemon.Config {
	cfg := daemon.Config(c.Config)
	cfg.Dev = cfg.Dev || (c.game != nil && cfg.OnlyLocal())
	return cfg
}

// Validate is called by kong, whose errors get the source of the setting.
func (c *configCheckCmd) Validate() error {
	cfg := c.config()
	return cfg.Validate()
}

// Run validates the configuration.
func (c *configCheckCmd) Run(parsed daemon.Parsed) error {
	cfg := c.config()
	var game daemon.Hosted
	if c.game != nil {
		var err error
		if game, err = c.game(); err != nil {
			return fmt.Errorf("%w: %w", err, daemon.ErrConfig)
		}
		game.ImpliedDev = cfg.Dev && !c.Config.Dev
	}

	notices, err := daemon.CheckWith(daemon.UntilSignal(), cfg, game)
	for _, n := range append(parsed.Warnings, notices...) {
		fmt.Fprintln(os.Stderr, printable.Lines(hint(n)))
	}
	if err != nil {
		return err
	}
	if len(cfg.Warnings())+len(parsed.Warnings) > 0 {
		fmt.Println("the daemon would start, but some settings would have no effect")
		return nil
	}
	fmt.Println("the configuration is good")
	return nil
}
