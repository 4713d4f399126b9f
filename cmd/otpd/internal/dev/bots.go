package dev

import (
	"context"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/repl"
)

// restartBots replaces the bots by new ones that run the present script. They connect to the daemon itself, without latency and loss.
func (s *session) restartBots(ctx context.Context) {
	if s.Bots == 0 {
		return
	}
	if s.stopBots != nil {
		s.stopBots()
	}
	ctx, s.stopBots = context.WithCancel(ctx)
	cfg := repl.BotsConfig{Addr: s.daemon.Addrs()[0].String(), TLS: client.Pinned(s.daemon.Pin()), Script: botsFile, Count: s.Bots, Again: true, Out: s.Out}
	s.background.Go(func() {
		if err := repl.Bots(ctx, cfg); err != nil && ctx.Err() == nil {
			s.say("The bots have stopped: %v\nThey start again when you save %s.", err, botsFile)
		}
	})
}
