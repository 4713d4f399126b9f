package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"time"

	"github.com/otpd/otpd/cmd/otpd/internal/demo"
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
	if c.Seed == 0 {
		c.Seed = rand.Uint64N(1<<53) + 1 // fits a JSON number
	}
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
