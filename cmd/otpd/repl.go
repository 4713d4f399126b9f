package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/repl"
	"github.com/otpd/otpd/internal/daemon"
)

// whichServer are the flags of commands that connect as players.
type whichServer struct {
	Server      string `placeholder:"ADDR" help:"host:port or URL of a server's port for clients; by default the daemon of --data."`
	Pin         string `placeholder:"HEX" help:"With --server: the SHA-256 of a self-signed certificate, as in client.pin."`
	GameVersion string `placeholder:"VERSION" help:"The game version, if the server requires one."`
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
	case c.AI:
		cfg.Join = "file:" + filepath.Join(c.Data, daemon.JoinFile)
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
	if r, err := findDaemon(c.Data); err == nil && c.Server == "" {
		cfg.Admin = func(ctx context.Context, path string, into any) error {
			_, err := r.request(ctx, http.MethodGet, path, into)
			return err
		}
	}
	return repl.Bots(ctx, cfg)
}
