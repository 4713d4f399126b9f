package dev

import (
	"bytes"
	"context"
	"fmt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/daemon"
)

// runSteps has a build convert the stored data, if it has steps that have not run. Only the game has their code, and it needs the database
// for itself, so the world starts over. ok is false if the build cannot run. An error is the daemon's.
func (s *session) runSteps(ctx context.Context, b *build) (ok bool, err error) {
	if pending, err := s.daemon.LacksSteps(context.WithoutCancel(ctx), b.schema); err != nil || !pending {
		return err == nil, err
	}
	s.say("The world starts over, because the game has new steps.")
	s.game, s.live, s.fallback, s.newWorld = nil, false, nil, true
	s.page.setLive(false)
	if err := s.daemon.Stop(); err != nil {
		return false, err
	}
	out, failed := command(ctx, b.program, "migrate", "up", "--replace", "--data", dataDir).CombinedOutput()
	if failed != nil {
		s.report(fromGame, fmt.Sprintf("%v\n\nThe game starts again when you save a Go file.", failure("The stored data was not converted", out, failed)))
	} else {
		s.say("%s", bytes.TrimSpace(out))
	}
	return failed == nil, s.again(ctx, daemon.StartOver{Replacement: &database.Replacement{}})
}
