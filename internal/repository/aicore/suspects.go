package aicore

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/otpd/otpd/wire"
)

// BuildID returns the word for a program's build in the records of package crashes.
func BuildID(p wire.Program) string {
	name := p.Build + " " + p.Schema
	if strings.HasSuffix(p.Build, modified) { // all builds with uncommitted changes have that name
		name += " " + executable()
	}

	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:4])
}

// BuildID returns that of this process.
func (s *State) BuildID() string { return s.ac.BuildID }

type cleanStartKey struct{}

// WithCleanStart returns a context that carries courier.Config.CleanStart from a daemon to the game in its process.
func WithCleanStart(ctx context.Context) context.Context {
	return context.WithValue(ctx, cleanStartKey{}, true)
}

// IsCleanStart reports whether a context comes from WithCleanStart.
func IsCleanStart(ctx context.Context) bool { return ctx.Value(cleanStartKey{}) != nil }

type killsAreCrashesKey struct{}

// WithKillsAsCrashes returns a context with which a process in a test's world parks messages and jobs as in production.
func WithKillsAsCrashes(ctx context.Context) context.Context {
	return context.WithValue(ctx, killsAreCrashesKey{}, true)
}

// KillsAreCrashes reports whether a context comes from WithKillsAsCrashes.
func KillsAreCrashes(ctx context.Context) bool { return ctx.Value(killsAreCrashesKey{}) != nil }
