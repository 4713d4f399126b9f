package server

import (
	"cmp"
	"flag"
	"fmt"
	"log/slog"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/logging"
)

// options are the command line, the environment and the configuration file.
type options struct {
	Join        string      `env:"OTPD_JOIN" placeholder:"URL" help:"Run only the game, and join the daemon at this URL, or at file:DATA/join.url. Of the settings below only node_name, dev, log_level and log_format then apply."`
	AIRoles     string      `name:"ai-roles" env:"OTPD_AI_ROLES" placeholder:"NAMES" help:"Comma-separated roles of the game that this process runs. Empty: all."`
	Metrics     string      `placeholder:"ADDR" help:"With --join: HTTP address of the game's metrics for Prometheus. A whole server has them on its admin port."`
	PrintSchema bool        `help:"Print the game's classes as a .dc file, for otpd schema and otpd migrate, and exit."`
	ConfigFile  string      `name:"config" short:"c" placeholder:"FILE" help:"YAML file. Default: the first of OTPD_CONFIG, ./otpd.yaml, the user's configuration directory and /etc/otpd/otpd.yaml."`
	Settings    unvalidated `embed:""`

	args   []string // without the game's own flags
	level  slog.LevelVar
	blanks []string // warnings about settings without a value
}

// unvalidated is a Config without the method Validate, which kong would call: a game that joins needs no certificate.
type unvalidated daemon.Config

func (o *options) config() daemon.Config { return daemon.Config(o.Settings) }

// parse reads the options. Its errors wrap ErrConfig.
func parse(game Game, args []string) (*options, error) {
	args, err := takeFlags(game.Flags, args)
	if err != nil {
		return nil, usageError{err}
	}
	o := &options{args: args}
	help := func(h kong.HelpOptions, k *kong.Context) error {
		err := kong.DefaultHelpPrinter(h, k)
		if !game.isZero() {
			fmt.Fprintf(k.Stdout, "\nTo migrate a database to this release, see: %s migrate --help\n", game.Name)
		}
		if game.Flags != nil {
			fmt.Fprintln(k.Stdout, "\nFlags of the game:")
			game.Flags.SetOutput(k.Stdout)
			game.Flags.PrintDefaults()
		}
		return err
	}
	parsed, err := daemon.Parse(o, args, true, kong.Name(cmp.Or(game.Name, "otpd")), kong.Help(help))
	if err != nil {
		return nil, usageError{err}
	}
	o.ConfigFile, o.blanks = parsed.File, parsed.Warnings
	o.setLevel(o.Settings.LogLevel)
	if game.isZero() {
		o.Join, o.PrintSchema = "", false // OTPD_JOIN is meant for the games on this machine
	}
	if o.Join != "" || o.PrintSchema {
		return o, nil
	}
	cfg := o.config()
	cfg.Dev = cfg.Dev || !game.isZero() && cfg.OnlyLocal()
	o.Settings = unvalidated(cfg)
	return o, parsed.Sources.Locate(cfg.Validate())
}

// usageError is a wrong command line.
type usageError struct{ error }

func (e usageError) Unwrap() []error { return []error{e.error, ErrConfig} }

// takeFlags sets the game's own flags, and returns the other arguments.
func takeFlags(flags *flag.FlagSet, args []string) (rest []string, err error) {
	if flags == nil {
		return args, nil
	}
	for i := 0; i < len(args); i++ {
		name, value, given := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		f := flags.Lookup(name)
		if f == nil || !strings.HasPrefix(args[i], "-") {
			rest = append(rest, args[i])
			continue
		}
		switch b, ok := f.Value.(interface{ IsBoolFlag() bool }); {
		case given:
		case ok && b.IsBoolFlag():
			value = "true"
		case i+1 == len(args):
			return nil, fmt.Errorf("--%s needs a value", name)
		default:
			i++
			value = args[i]
		}
		if err := flags.Set(name, value); err != nil {
			return nil, fmt.Errorf("--%s: %q: %w", name, value, err)
		}
	}
	return rest, nil
}

func (o *options) setLevel(name string) {
	if o.level.UnmarshalText([]byte(name)) != nil {
		o.level.Set(slog.LevelInfo)
	}
}

func (o *options) logger() *slog.Logger { return logging.New(&o.level, o.Settings.LogFormat) }
