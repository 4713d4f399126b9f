package main

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/bench"
	"github.com/otpd/otpd/cmd/otpd/internal/conform"
	"github.com/otpd/otpd/cmd/otpd/internal/demo"
	"github.com/otpd/otpd/cmd/otpd/internal/repl"
	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
)

// demoCmd is `otpd demo`.
type demoCmd struct {
	Bots    int           `default:"100" help:"Number of bots, which are real clients over QUIC."`
	For     time.Duration `placeholder:"DURATION" help:"How long to run; 0: until interrupted."`
	Hz      int           `default:"10" help:"Positions that each bot sends a second."`
	DB      string        `placeholder:"URL" help:"A postgres:// URL; without one SQLite in the data directory."`
	Data    string        `default:"otpd-demo" type:"path" help:"Data directory: a second run finds the accounts of the first."`
	Seed    uint64        `help:"Seed for the bots' decisions; 0: a random one, which is printed."`
	JSON    bool          `help:"End with one JSON object on standard output; the lines for people go to standard error."`
	Split   bool          `help:"Three processes: the daemon, the AI, the bots, with NATS between daemon and AI."`
	Cluster int           `placeholder:"N" help:"N daemons that share the world, each a process, 2 to 8. This needs PostgreSQL: --db, OTPD_DB, or installed on this machine."`
	Shards  int           `default:"1" help:"State servers that share the world."`
	Replace time.Duration `placeholder:"INTERVAL" help:"With --cluster: restart the daemons one after the other, as in a rolling update."`
	Chaos   bool          `help:"With --cluster: kill a daemon every ten seconds, and start it again."`
	From    string        `type:"existingfile" placeholder:"OTPD" help:"With --replace: start the daemons from this otpd binary, to try an update from its release."`
	Record  string        `type:"path" placeholder:"DIR" help:"Keep a recording of every core's inputs, for otpd replay."`
}

// Run runs the demo until its time is over or it is interrupted.
func (c *demoCmd) Run() error {
	switch {
	case c.Bots < 0 || c.Bots > 10_000:
		return fmt.Errorf("--bots=%d: want 0 to 10000: %w", c.Bots, daemon.ErrConfig)
	case c.Hz < 1 || c.Hz > 100:
		return fmt.Errorf("--hz=%d: want 1 to 100: %w", c.Hz, daemon.ErrConfig)
	case c.For < 0:
		return fmt.Errorf("--for=%v is negative: %w", c.For, daemon.ErrConfig)
	case c.Cluster != 0 && (c.Cluster < 2 || c.Cluster > 8):
		return fmt.Errorf("--cluster=%d: want 2 to 8 daemons: %w", c.Cluster, daemon.ErrConfig)
	case c.Replace < 0 || c.Replace > 0 && c.Cluster == 0:
		return fmt.Errorf("--replace: there must be other daemons meanwhile: set --cluster: %w", daemon.ErrConfig)
	case c.Chaos && (c.Cluster == 0 || c.Replace > 0):
		return fmt.Errorf("--chaos: set --cluster, and not --replace: %w", daemon.ErrConfig)
	case c.From != "" && c.Replace == 0:
		return fmt.Errorf("--from: nothing is updated without --replace: %w", daemon.ErrConfig)
	case c.Cluster > 0 && c.Record != "":
		return fmt.Errorf("--record: a cluster cannot be recorded: %w", daemon.ErrConfig)
	case c.Cluster > 0:
		c.DB = cmp.Or(c.DB, os.Getenv("OTPD_DB"))
	}
	c.Seed = cmp.Or(c.Seed, rand.Uint64N(1<<53)+1) // fits a JSON number
	level := slog.LevelWarn
	if c.Cluster > 0 {
		level = slog.LevelError // who kills a daemon knows what its players say
	}
	ctx := untilSignal()
	opts := demo.Options{
		Bots: c.Bots, For: c.For, Hz: c.Hz, DB: c.DB, Data: c.Data, Seed: c.Seed, Split: c.Split, Cluster: c.Cluster, Shards: c.Shards, Replace: c.Replace, Chaos: c.Chaos, From: c.From, Record: c.Record,
		Out: os.Stdout, Errs: os.Stderr, Log: logger(level, "auto"),
	}
	if c.JSON {
		opts.Out = os.Stderr
	}
	summary, err := demo.Run(ctx, opts)
	if summary.Bots != c.Bots { // it ended before all bots had connected
		if ctx.Err() != nil {
			fmt.Fprintln(os.Stderr, "stopped before the world was up")
			return nil
		}
		return err
	}
	if c.JSON {
		text, jsonErr := json.Marshal(summary)
		fmt.Println(string(text))
		return errors.Join(err, jsonErr)
	}
	fmt.Print(summary.Text())
	return err
}

// demoAICmd is the AI of `otpd demo --split`. The join URL is passed in the environment, because it has the credential.
type demoAICmd struct{}

// Run runs the AI until a signal comes. It prints one line when the street is ready.
func (demoAICmd) Run() error {
	url := os.Getenv("OTPD_JOIN")
	if url == "" {
		return fmt.Errorf("OTPD_JOIN is not set: it must be the join URL of a daemon: %w", daemon.ErrConfig)
	}
	ctx := untilSignal()
	err := demo.RunAI(ctx, nil, url, logger(slog.LevelWarn, "auto"), func() { fmt.Println("ready") })
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// whichServer are the flags of commands that connect as players.
type whichServer struct {
	Server      string `placeholder:"ADDR" help:"host:port or URL of a server's port for clients; by default the daemon of --data."`
	Pin         string `placeholder:"HEX" help:"With --server: the SHA-256 of a self-signed certificate, as in client.pin."`
	GameVersion string `placeholder:"VERSION" help:"The game version, if the server requires one."`
	ConfigFile  string `name:"config" short:"c" placeholder:"FILE" help:"The daemon's YAML file, as for run."`
	Data        string `default:"otpd-data" env:"OTPD_DATA" type:"path" help:"Data directory of a daemon on this machine."`
}

func (w *whichServer) find() (s repl.Server, err error) {
	s, pin := repl.Server{Addr: w.Server, Version: w.GameVersion}, w.Pin
	if s.Addr == "" {
		for name, to := range map[string]*string{daemon.ReadyFile: &s.Addr, daemon.PinFile: &pin} {
			text, err := os.ReadFile(filepath.Join(w.Data, name))
			if err != nil {
				return s, fmt.Errorf("no daemon runs on %s: start one, or use --data or --server", w.Data)
			}
			*to, _, _ = strings.Cut(string(text), "\n")
		}
	}
	if pin != "" {
		sum, err := hex.DecodeString(pin)
		if err != nil || len(sum) != 32 {
			return s, fmt.Errorf("pin: want 64 hexadecimal digits: %w", daemon.ErrConfig)
		}
		s.TLS = client.Pinned([32]byte(sum))
	}
	return s, nil
}

// replCmd is `otpd repl`.
type replCmd struct {
	whichServer
	File string `short:"f" placeholder:"SCRIPT" help:"Run this script, and exit with 1 at its first failure."`
	AI   bool   `name:"ai" help:"Join the daemon of --data as an AI, which may read, set and call everything."`
	Join string `placeholder:"URL" help:"Join as an AI at this join URL, or at file:PATH."`
}

// Run runs one session.
func (c *replCmd) Run(out io.Writer) (err error) {
	cfg := repl.Config{Join: c.Join, Script: c.File, In: os.Stdin, Out: out}
	switch {
	case (c.AI || c.Join != "") && c.Server != "":
		return fmt.Errorf("--server is for players: an AI on another machine needs --join: %w", daemon.ErrConfig)
	case c.Join != "":
		commands.Notef("with --join, changes are not in the audit log")
	case c.AI:
		cfg.Join = "file:" + filepath.Join(c.Data, daemon.JoinFile)
		cfg.Auditor = (&commands.Local{Data: c.Data}).AuditRepl
	default:
		if cfg.Server, err = c.find(); err != nil {
			return err
		}
	}
	return repl.Run(untilSignal(), cfg)
}

// botsCmd is `otpd bots`.
type botsCmd struct {
	whichServer
	Script  string        `arg:"" optional:"" default:"bots.otpd" help:"The script that each bot runs."`
	Count   int           `short:"n" default:"10" help:"How many bots."`
	Rate    float64       `default:"100" help:"Bots that start each second."`
	For     time.Duration `help:"Stop after this time; by default when all have finished the script, or at Ctrl+C."`
	Carrier string        `enum:"auto,quic,websocket" default:"auto" help:"How bots connect: quic, websocket, or auto, which is QUIC unless UDP does not get through."`
}

// Run runs the bots and prints what they and the server went through.
func (c *botsCmd) Run(out io.Writer) error {
	s, err := c.find()
	if err != nil {
		return err
	}
	ctx := untilSignal()
	if c.For > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.For)
		defer cancel()
	}
	if s.Carrier = c.Carrier; s.Carrier == "quic" && strings.Contains(s.Addr, "://") {
		return fmt.Errorf("--carrier=quic needs host:port, not a URL: %w", daemon.ErrConfig)
	}
	cfg := repl.BotsConfig{Server: s, Script: c.Script, Count: c.Count, Rate: c.Rate, Out: out}
	if read, err := commands.AdminPages(c.Data); err == nil && c.Server == "" {
		cfg.Admin = read
	}
	return repl.Bots(ctx, cfg)
}

// benchCmd is `otpd bench`.
type benchCmd struct{ bench.Commands }

// Run runs the selected subcommand.
func (*benchCmd) Run(k *kong.Context) error {
	return bench.Run(untilSignal(), k.Selected().Target.Addr().Interface(), logger(slog.LevelWarn, "auto"))
}

// conformCmd is `otpd conform`.
type conformCmd struct {
	Command []string      `arg:"" optional:"" help:"The driver and its arguments, after --. It finds the suite's URL in OTPD_CONFORM. Without one, the suite waits for a driver that you start."`
	Pattern string        `name:"run" placeholder:"PATTERN" help:"Run only the scenarios whose names match this regular expression."`
	Listen  string        `default:"127.0.0.1:0" help:"Address where the driver connects."`
	Timeout time.Duration `default:"30s" help:"How long to wait for the driver, and for each step of a scenario."`
	Write   string        `type:"path" placeholder:"DIR" help:"Run nothing; write the test game's schema, the vectors and the scenarios to this directory."`
}

// Run plays the scenarios. The last line of its output has the totals.
func (c *conformCmd) Run(out io.Writer, notices noticeWriter) error {
	switch {
	case c.Write != "" && (len(c.Command) > 0 || c.Pattern != ""):
		return fmt.Errorf("--write runs nothing: leave out the command and --run: %w", daemon.ErrConfig)
	case c.Write != "":
		return conform.Write(c.Write)
	case c.Timeout <= 0:
		return fmt.Errorf("--timeout=%v: want more than 0: %w", c.Timeout, daemon.ErrConfig)
	}
	scenarios, err := conform.Scenarios(c.Pattern)
	if err != nil {
		return fmt.Errorf("--run: %w: %w", err, daemon.ErrConfig)
	}
	suite, err := conform.Listen(c.Listen, c.Timeout)
	if err != nil {
		return err
	}
	defer suite.Close()
	return suite.Run(untilSignal(), scenarios, c.Command, out, notices)
}
