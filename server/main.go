package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/collector"
	"github.com/otpd/otpd/internal/daemon/logging"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/sys/filelimit"
)

// Main runs the game as the command line says, and exits: with 0 after SIGINT or SIGTERM, 1 after a failure, and 2 for a wrong command
// line or configuration. --help lists the flags and the commands.
//
// With a command, such as status, console or backup, the program does what otpd does, and starts no game. Its command
// migrate knows the game's classes and steps. A game that has commands of its own handles them before it calls Main.
func Main(game Game) {
	collector.Start()
	err := Run(game, os.Args[1:]...)
	if err == nil {
		os.Exit(0)
	}
	logging.Flush(os.Stderr, fmt.Sprintf("%s: %s\n", game.title(), printable.Lines(err.Error())))
	if errors.Is(err, ErrConfig) {
		os.Exit(2)
	}
	os.Exit(1)
}

// Run is Main with the given arguments, and returns instead of exiting. It handles the signals of the process, and sets slog's default
// logger. A whole server ends at once on SIGINT, lets its players leave first on SIGTERM, and reads its configuration again on SIGHUP.
func Run(game Game, args ...string) error {
	defer logging.Flush(os.Stderr, "")
	if err := refuseHidingFlags(game.Flags); err != nil {
		return err
	}
	if i := game.commandIndex(args); i >= 0 {
		return game.command(args[:i], args[i], args[i+1:])
	}
	o, err := parse(game, args)
	if err != nil {
		return game.reword(err)
	}
	if o.PrintSchema {
		roles, err := game.roles("")
		if err == nil {
			_, err = os.Stdout.Write(roles[0].classes.Schema().Text())
		}
		if err != nil {
			return err
		}
		if err := exportPage(game.Page, os.Getenv(devPageVariable)); err != nil {
			o.logger().Warn("Game.Page cannot be read", "err", err) // its folder may not be built yet: the game can run without it
		}
		return nil
	}
	p := &process{game: game, options: o, log: o.logger()}
	if !game.isZero() {
		slog.SetDefault(p.log)
	}
	daemon.OutliveLogReader()
	o.warnOfHiddenFlags(p.log)
	if o.Join != "" {
		return game.advise(p.join(daemon.UntilSignal()), "", "")
	}
	if err := p.refuseBesideService(); err != nil {
		return err
	}
	return game.advise(p.serve(), o.Settings.DB, o.Settings.Data)
}

// process is a program that Run runs.
type process struct {
	game    Game
	options *options
	log     *slog.Logger
}

// join runs only the game.
func (p *process) join(ctx context.Context) error {
	roles, err := p.game.roles(p.options.AIRoles)
	if err != nil {
		return err
	}
	if p.game.Page != nil && !p.options.Settings.Dev { // otpd dev serves the page itself
		p.log.Info("Game.Page is not served by a game that joins: use a web server for it, or run without --join")
	}
	var metrics net.Listener
	if p.options.Metrics != "" {
		if metrics, err = net.Listen("tcp", p.options.Metrics); err != nil {
			return fmt.Errorf("metrics: %w", err)
		}
		metrics = filelimit.Watch(metrics, "metrics", p.log)
		defer metrics.Close()
	}
	cfg := ai.Config{URL: p.options.Join, Name: p.options.Settings.NodeName, Log: p.log, Dev: p.options.Settings.Dev}
	var first sync.Once
	return runRoles(ctx, roles, cfg, func(m ai.Measured, all bool) {
		if metrics != nil {
			page := http.Server{Handler: ai.MetricsHandler(m), ReadHeaderTimeout: 5 * time.Second}
			go first.Do(func() { _ = page.Serve(metrics) }) // until the listener is closed
		}
		if all {
			go p.announceJoined(ctx, m) // this is the game's loop, which has to go on
		}
	})
}

// announceJoined says that a game which has joined is ready, once its zones can open.
func (p *process) announceJoined(ctx context.Context, game ai.Measured) {
	if daemon.AwaitLoaded(ctx, game, p.log) {
		p.log.Info("ready", "game", p.game.title())
	}
}

// serve runs a whole server.
func (p *process) serve() error {
	ctx, hurried := daemon.UntilTerminated()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // registered before the start, so that a SIGHUP during it does not end the process
	d, err := start(ctx, p.game, p.options, p.log)
	if err != nil && ctx.Err() != nil {
		p.log.Info("stopped before it was ready", "err", err)
		return nil
	}
	if err != nil {
		return err
	}
	if d.AwaitWorld(ctx) {
		p.announce(d)
	}
	for {
		err := p.await(ctx, hurried, d, hangups)
		var over daemon.StartOver
		if ctx.Err() != nil || !errors.As(err, &over) {
			return err
		}
		if d, err = d.Again(ctx, over); err != nil {
			return err
		}
		p.log.Info("ready again")
	}
}

func (p *process) announce(d *daemon.Daemon) {
	cfg := p.options.config()
	for _, warning := range append(cfg.Warnings(), p.options.blanks...) {
		p.log.Warn(warning)
	}
	for _, e := range d.Endpoints() {
		if e.Scheme == "" {
			p.log.Info("clients connect by QUIC", "addr", e.String())
		} else {
			p.log.Info("clients connect with JSON lines", "addr", e.String())
		}
	}
	p.log.Info("ready", "config", p.options.ConfigFile, "data", cfg.Data, "admin", d.AdminAddr(), "bus", d.BusAddr())
	switch {
	case !cfg.Dev || len(d.Addrs()) == 0:
	case p.game.isZero():
		fmt.Print(next(d, cfg.Data))
	case p.game.Page != nil && cfg.Cert == "" && cfg.Domain == "":
		fmt.Printf("\n%s runs in dev mode. Play at http://%s\n\n", p.game.title(), near(d.Addrs()[0].String()))
	}
	switch link := d.ConsoleLink(); {
	case link == "":
	case !d.LacksSettings() && (cfg.Dev || term.IsTerminal(int(os.Stdout.Fd()))):
		fmt.Printf("The console is at %s\n\n", link)
	default: // a supervisor collects the output, which must not have the token
		p.log.Info(p.game.title()+" console prints the link to the console", "data", cfg.Data)
	}
}

// await waits for the end of d, after a signal or because its terminal was closed. Other hangups reload the configuration.
func (p *process) await(ctx, hurried context.Context, d *daemon.Daemon, hangups <-chan os.Signal) error {
	ended := make(chan error, 1)
	go func() { ended <- d.Wait() }()
	told := ctx.Done()
	for {
		select {
		case <-hangups:
			if !terminalIsGone(os.Stderr) {
				p.reload(hurried, d)
				continue
			}
		case <-told:
			told = nil
			if hurried.Err() == nil {
				cfg := p.options.config()
				o := cfg.Draining()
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

// reload applies the settings that can change while the daemon runs.
func (p *process) reload(ctx context.Context, d *daemon.Daemon) {
	game := p.game
	game.Flags = nil // they were set at the start
	o, err := parse(game, p.options.args)
	if err == nil {
		err = d.Reload(ctx, o.config(), o.sources)
	}
	if err != nil {
		p.log.Error("SIGHUP: configuration not reloaded: fix it and send the signal again", "err", err)
		return
	}
	for _, warning := range o.blanks {
		p.log.Warn(warning)
	}
	p.log.Info("SIGHUP: configuration reloaded")
	p.options.setLevel(o.Settings.LogLevel)
}

// terminalIsGone reports whether f was a terminal that has been closed, which also sends a SIGHUP.
func terminalIsGone(f *os.File) bool {
	_, err := f.Write(nil)
	return errors.Is(err, syscall.EIO)
}

// devPageVariable is set by otpd dev, which serves the page itself, when it runs a game with --print-schema. It is not a flag, because
// a game that parses its own command line would refuse that.
const devPageVariable = "OTPD_DEV_PAGE"

// exportPage hands a page to otpd dev. If the page is on disk, path becomes a file with the name of its folder, so that edits show at
// once. Otherwise it becomes a folder with a copy.
func exportPage(page fs.FS, path string) error {
	if page == nil || path == "" {
		return nil
	}
	root, err := page.Open(".")
	if err != nil {
		return err
	}
	defer root.Close()
	if folder, ok := root.(*os.File); ok {
		name, err := filepath.Abs(folder.Name())
		if err != nil {
			return err
		}
		return os.WriteFile(path, []byte(name), 0o600)
	}
	return os.CopyFS(path, page)
}

// next prints what a developer needs after a start, to be copied: how a game joins and how a player connects.
func next(d *daemon.Daemon, data string) string {
	if abs, err := filepath.Abs(data); err == nil {
		data = abs
	}
	join := "file:" + filepath.Join(data, daemon.JoinFile)
	addr := near(d.Addrs()[0].String())
	text := fmt.Sprintf(`
A player connects with
    pin, err := hex.DecodeString(%q) // as in %s
    client.Dial(ctx, %[3]q, client.Config{Registry: classes, TLS: client.Pinned([32]byte(pin))})
and in a browser on this machine with
    const { connect } = await import('http://%[3]s/otpd.js')
    const world = await connect('http://%[3]s')
`, fmt.Sprintf("%x", d.Pin()), filepath.Join(data, daemon.PinFile), addr)
	if d.BusAddr() == "" {
		return "\nNo game can join: bus is empty.\n" + text
	}
	return fmt.Sprintf(`
A game joins with
    ai.Connect(ctx, ai.Config{Registry: classes, URL: %q})
`, join) + text + fmt.Sprintf(`
The smallest game does both; in the source of otpd:
    go run ./examples/hello ai %s
    go run ./examples/hello ring %x %s

`, word(join), d.Pin(), addr)
}

// near returns the address by which programs on this machine reach a listener.
func near(addr string) string {
	a, err := netip.ParseAddrPort(addr)
	if err != nil || !a.Addr().IsUnspecified() {
		return addr
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), a.Port()).String()
}

// plain matches a word that needs no quotes in a shell.
var plain = regexp.MustCompile(`^[\w./:=@-]+$`)

// word returns an argument as it is written on a command line.
func word(s string) string {
	if plain.MatchString(s) {
		return s
	}
	return `"` + s + `"`
}

// options are the command line, the environment and the configuration file.
type options struct {
	Join        string      `env:"OTPD_JOIN" placeholder:"URL" help:"Run only the game, and join the daemon at this URL, or at file:DATA/join.url. Of the settings below only node_name, dev, log_level and log_format then apply."`
	AIRoles     string      `name:"ai-roles" env:"OTPD_AI_ROLES" placeholder:"NAMES" help:"Comma-separated roles of the game that this process runs. Empty: all."`
	Metrics     string      `placeholder:"ADDR" help:"With --join: HTTP address of the game's metrics for Prometheus. A whole server has them on its admin port."`
	PrintSchema bool        `help:"Print the game's classes as a .dc file, for tools such as otpd schema, and exit."`
	ConfigFile  string      `name:"config" short:"c" placeholder:"FILE" help:"YAML file. Default: the first of OTPD_CONFIG, ./otpd.yaml, the user's configuration directory and /etc/otpd/otpd.yaml."`
	Settings    unvalidated `embed:""`

	args   []string // without the game's own flags
	level  slog.LevelVar
	blanks []string // warnings about settings without a value
	hidden []string // warnings about flags that the game's own hide

	sources    daemon.Sources
	impliedDev bool // Settings.Dev is set although nobody has asked for it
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
			printCommands(k.Stdout)
		}
		if game.Flags != nil {
			fmt.Fprintln(k.Stdout, "\nFlags of the game:")
			game.Flags.SetOutput(k.Stdout)
			game.Flags.PrintDefaults()
		}
		return err
	}
	parsed, err := daemon.Parse(o, args, true, kong.Name(game.title()), kong.Help(help),
		kong.PostBuild(game.rewordHelp))
	if err != nil && !game.isZero() && strings.HasPrefix(err.Error(), "unexpected argument") {
		err = fmt.Errorf("%w\n%s --help lists the commands", err, invocation())
	}
	if err != nil {
		return nil, usageError{err}
	}
	o.ConfigFile, o.blanks = parsed.File, parsed.Warnings
	o.hidden = hiddenFlags(game.Flags, parsed.Context.Flags())
	o.sources = parsed.Sources
	o.setLevel(o.Settings.LogLevel)
	if game.isZero() {
		o.Join, o.PrintSchema = "", false // OTPD_JOIN is meant for the games on this machine
	}
	if o.Join != "" || o.PrintSchema {
		return o, nil
	}
	cfg := o.config()
	o.impliedDev = !cfg.Dev && !game.isZero() && cfg.OnlyLocal()
	cfg.Dev = cfg.Dev || o.impliedDev
	o.Settings = unvalidated(cfg)

	err = parsed.Sources.Locate(cfg.Validate())
	if err != nil && len(o.hidden) > 0 { // a hidden flag may be why a setting is missing
		err = fmt.Errorf("%w\n%s", err, strings.Join(o.hidden, "\n"))
	}
	return o, err
}

func (o *options) warnOfHiddenFlags(log *slog.Logger) {
	for _, warning := range o.hidden {
		log.Warn(warning)
	}
}

// usageError is a wrong command line.
type usageError struct{ error }

func (e usageError) Unwrap() []error { return []error{e.error, ErrConfig} }

func (o *options) setLevel(name string) {
	if o.level.UnmarshalText([]byte(name)) != nil {
		o.level.Set(slog.LevelInfo)
	}
}

func (o *options) logger() *slog.Logger { return logging.New(&o.level, o.Settings.LogFormat) }
