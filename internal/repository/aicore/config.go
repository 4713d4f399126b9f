package aicore

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// AIConfig configures an AI, besides Config.
type AIConfig struct {
	// Instance is the id of this process's AI channel.
	Instance do.ID
	// Guest makes the AI read the cluster's schema without offering one.
	Guest bool
	// Keep keeps the AI's objects when it ends, so that another AI can adopt them.
	Keep bool
	// Role is the name of the AI that this process is to be, as one of several, one at a time. It has that one's
	// channel then.
	Role string
	// Pool lets all processes with this Role run at once, each with a channel of its own.
	Pool bool
	// Grace is how long the objects of a role wait for the next process; below 0: for good.
	Grace time.Duration
	// Restore puts back what is missing after objects of the AI were lost with a State, or while it was cut off. It is
	// a handler, and run again until it returns nil. nil: nobody does.
	Restore func(ctx context.Context) error
	// Program says which release this process runs.
	Program wire.Program
	// Rank is called each time that the process asks for its role, once a second while it waits. It returns the rank to
	// ask with, given that of Program. It may be nil.
	Rank func(release string) string
	// Trial says that the game may fail between AwaitStart and Begin, which must cost its role nothing.
	Trial bool
	// Differs is told once of each difference between the cluster's schema and the game's that changes what the game
	// can rely on. It may be nil.
	Differs func(text string)
	// BuildID is the result of the function of that name.
	BuildID string
}

// Config configures a State. It is read once.
type Config struct {
	// Registry has the game's classes and behaviours, and Side selects among the behaviours. Objects of unknown classes
	// are kept as values, without a Go object.
	Registry *do.Registry
	Side     do.Side
	// Random is the source of ids. It must be set where objects are created.
	Random func() uint64
	// Report receives errors that nobody waits for: of handlers, refused sets, and malformed values.
	Report func(err error)
	// Advise receives advice, most of it only in dev mode.
	Advise func(Advice)
	// Explain receives, in dev mode, why a handler runs again, with attributes for a log. nil: nobody is told.
	Explain func(text string, attrs ...any)
	// Timeout limits calls and requests whose context has no deadline. 0: 10 s.
	Timeout time.Duration
	// Recover makes a panic of a game's handler the handler's error. Otherwise it is not caught.
	Recover bool
	// Dev checks that objects are used on the loop only.
	Dev bool
	// Heard, if set, receives events of objects before their handlers run.
	Heard func(h repository.Heard)
	// Now is the loop's clock. With it, deadlines of contexts from elsewhere are converted. nil: they are used as they
	// are.
	Now func() int64
	// OnMachine converts a deadline by Now for libraries, which compare it with time.Now. nil: it is used as it is.
	OnMachine func(deadline int64) time.Time
	// SkippedTo returns the time to which a test has last skipped. Ticks are not late because of that. nil: never.
	SkippedTo func() int64
	// Stopwatch returns the real time since some moment, to find slow handlers. Only Health depends on it. nil: none
	// are found.
	Stopwatch func() time.Duration
	// Writing reports whether the output of an earlier tick is still being written on the processor that the next one
	// needs. That one then waits: otherwise ticks that nobody gets would take the time from those that somebody does.
	// nil: never.
	Writing func() bool
	// PartLeast is how many objects are worth a part of a spread tick. 0: 250.
	PartLeast int
	// AlwaysSkims makes visits behave as they do once thousands have left large fields alone. Only tests set it.
	AlwaysSkims bool
	// Borrowing says when an AI sends the steps of an object straight to the agents.
	Borrowing Borrowing
}
