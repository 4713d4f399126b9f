// Package observe lets package tracing trace a daemon in the same program, without the daemon importing it. So only programs that
// import tracing link OpenTelemetry.
package observe

import (
	"log/slog"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Daemon makes the observers of one daemon's roles.
type Daemon interface {
	// Agent observes a client agent. classOf returns the class of an object that a client may call, or nil.
	Agent(classOf func(do.ID) *do.Class) wire.Observer
	// Database observes the database role. engine is "SQLite" or "PostgreSQL".
	Database(engine string) wire.Observer
	// Close sends what is left, after the roles have ended.
	Close()
}

// Start returns the observers for the daemon with that name, nil if the environment does not ask for traces. Package tracing sets it
// during initialization.
var Start = func(name string, log *slog.Logger) (Daemon, error) { return nil, nil }
