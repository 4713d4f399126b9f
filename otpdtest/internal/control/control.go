// Package control declares what package chaos needs of a test's world beyond its public methods.
package control

import (
	"errors"
	"log/slog"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// ErrPending says that a request has no outcome yet.
var ErrPending = errors.New("the answer has not come yet")

// World is implemented by the repository.Host in each context of an otpdtest.World.
type World interface {
	// JudgeLog hands judge the lines that would fail the test. It must be called before anybody joins.
	JudgeLog(judge func(Line))

	// Connected reports whether an AI or a client has a name.
	Connected(name string) bool

	// InMemory returns the objects that the state servers have.
	InMemory() []wire.Entry

	// CrashFor kills the daemon, and starts it after a downtime. The clock jumps, so no AI may be running.
	CrashFor(downtime time.Duration)

	// StopFor shuts down the sessions, the AIs and the daemon cleanly. After a downtime, it starts the daemon with the
	// world that it has saved.
	StopFor(downtime time.Duration, schema *do.Schema)
}

// Line is a warning or an error in the log of an AI or a client.
type Line struct {
	Who    string
	Text   string // level, message and attributes
	Record slog.Record
}
