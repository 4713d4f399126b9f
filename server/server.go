package server

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/daemon"
)

// ErrConfig is wrapped by every error about a flag, a setting or a Game.
var ErrConfig = daemon.ErrConfig

// Server is a whole server that runs in this process. Its methods can be called on any goroutine.
type Server struct{ d *daemon.Daemon }

// Start starts a whole server, for a program that handles signals itself, or for a test. flags are those of otpd run, such as
// "--listen=127.0.0.1:0"; the environment and otpd.yaml apply, too. ctx limits only the start. When Start returns, players can connect.
// After an error nothing runs.
func Start(ctx context.Context, game Game, flags ...string) (*Server, error) {
	o, err := parse(game, flags)
	if err != nil {
		return nil, err
	}
	if o.Join != "" || o.PrintSchema {
		return nil, fmt.Errorf("server.Start starts a whole server: --join, OTPD_JOIN and --print-schema are for server.Main: %w", ErrConfig)
	}
	d, err := start(ctx, game, o, o.logger())
	if err != nil {
		return nil, err
	}
	return &Server{d}, nil
}

func start(ctx context.Context, game Game, o *options, log *slog.Logger) (*daemon.Daemon, error) {
	hosted, registry, err := game.hosted(ai.Config{Log: log, Dev: o.Settings.Dev})
	if err == nil {
		err = runSteps(ctx, registry, o.config(), log)
	}
	if err != nil {
		return nil, err
	}
	return daemon.StartWith(ctx, o.config(), log, hosted)
}

// Addr returns host:port where clients connect, and where the page is.
func (s *Server) Addr() string { return near(s.d.Addrs()[0].String()) }

// Pin returns the SHA-256 by which client.Pinned recognises a self-signed certificate.
func (s *Server) Pin() [32]byte { return s.d.Pin() }

// AdminAddr returns host:port of the admin port, or "" if there is none.
func (s *Server) AdminAddr() string { return s.d.AdminAddr() }

// JoinURL returns the URL, with its credential, by which other AI processes join, or "" if the bus is off.
func (s *Server) JoinURL() string { return s.d.JoinURL() }

// Stop ends sessions, game and daemon in order, and returns when everything is saved. It waits 15 s for a handler that blocks the game's loop,
// then saves the world without that handler's changes, and returns an error. So a handler stops the server with go s.Stop().
// Changes that the database has not taken after 5 s go into the world file. If there is none, they are lost, which is an error, too.
func (s *Server) Stop() error { return s.d.Stop() }

// Wait returns when the server has ended: nil after Stop or a drain, else the reason.
func (s *Server) Wait() error { return s.d.Wait() }
