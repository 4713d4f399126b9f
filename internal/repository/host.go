package repository

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// Host is a simulated world that drives the loops of its repositories, as package otpdtest does. A context carries it
// to where a program connects, so that a game's own functions run in such a world without knowing it. A world has one
// Host for each named process.
type Host interface {
	loop.Host

	Now() int64 // unix nanoseconds
	// SkippedTo returns the time at the end of the clock's last jump.
	SkippedTo() int64
	// OnMachine converts a deadline by Now for libraries, which compare it with time.Now.
	OnMachine(deadline int64) time.Time

	Random() uint64
	Log(given *slog.Logger) *slog.Logger // replaces the program's logger
	Heard(h Heard)
	// Sent is told of each call, event and value that a client sends. by is nil outside of handlers.
	Sent(by loop.Handler, f *do.Field, value []byte)

	// Join makes an AI a member of the cluster. The Host calls its loop's Round when there are messages for it. end
	// closes the repository.
	Join(l *loop.Loop, end func()) Member
	// Connect connects a client. receive and lost are called on its loop.
	Connect(l *loop.Loop, end func(), receive func(b []byte, datagram bool), lost func(err error)) Line

	// Run waits until ctx ends or ended returns true, while other goroutines run the world. Then it calls finish.
	Run(ctx context.Context, ended func() bool, finish func())
}

// Member is an AI's place in a cluster: a participant of a director, or of a Host.
type Member interface {
	Take(batch *[]wire.Message) (bool, error) // returns new messages; the batch is reused
	Worked()                                  // the batch is done with
	Wake() <-chan struct{}                    // receives when there are new messages
	Route(messages []wire.Message)
	Leave()
}

// ErrRestarted is returned by Member.Take when the cluster was restarted and does not know the AI any more.
var ErrRestarted = errors.New("the cluster was restarted")

// Line is a client's connection to an agent.
type Line interface {
	Send(out Output)
	Close()
}

type hostKey struct{}

// WithHost returns a context with which programs connect in a Host's world.
func WithHost(ctx context.Context, h Host) context.Context {
	return context.WithValue(ctx, hostKey{}, h)
}

// HostOf returns the Host of a context, or nil.
func HostOf(ctx context.Context) Host {
	h, _ := ctx.Value(hostKey{}).(Host)
	return h
}

type restoredKey struct{}

// WithRestored returns a context with which an AI calls fn when its Restore has first ended, with or without an error.
// A run after which a stored object is loaded does not count, since another follows at once.
func WithRestored(ctx context.Context, fn func()) context.Context {
	return context.WithValue(ctx, restoredKey{}, fn)
}

// RestoredOf returns the function of WithRestored, or nil.
func RestoredOf(ctx context.Context) func() {
	fn, _ := ctx.Value(restoredKey{}).(func())
	return fn
}

// Output is what a Client wants to send.
type Output struct {
	Stream    []byte   // whole frames
	Datagrams [][]byte // each has whole frames, and may be lost
	Received  uint64   // frames received so far, for a heartbeat by the connection itself; 0: not before the welcome

	Rest time.Duration // for how long from now the agent expects no heartbeat
}
