// Package control declares what package chaos needs of a test's world beyond its public methods.
package control

import (
	"errors"
	"log/slog"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// ErrPending says that a request has no outcome yet.
var ErrPending = errors.New("the answer has not come yet")

// World is implemented by the repository.Host in each context of an otpdtest.World.
type World interface {
	// JudgeLog hands judge the lines that would fail the test. It must be called before anybody joins.
	JudgeLog(judge func(Line))

	// WatchClients tells sent of each call, event and value that a client sends. It must be called before any connects.
	WatchClients(sent func(by loop.Handler, f *do.Field, value []byte))

	// FailsOnAdviceOf reports whether the test has named a release, or a later one, in the option of that name.
	FailsOnAdviceOf(release string) bool

	// CallAuth starts an operator's call of Auth. outcome returns ErrPending until it has ended.
	CallAuth(name string, account do.ID) (outcome func() (result []byte, err error))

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
