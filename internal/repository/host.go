package repository

import (
	"context"
	"errors"
	"log/slog"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Host is a simulated world that drives the loops of its repositories, as package otpdtest does. A context carries it to
// where a program connects, so that a game's own functions run in such a world without knowing it. A world has one Host for
// each named process.
type Host interface {
	Now() int64 // unix nanoseconds
	Random() uint64
	Log(given *slog.Logger) *slog.Logger // replaces the program's logger
	Heard(h Heard)

	// Join makes an AI a member of the cluster. The Host calls its loop's Round when there are messages for it. end closes the
	// repository.
	Join(l *Loop, end func()) Member
	// Connect connects a client. receive and lost are called on its loop.
	Connect(l *Loop, end func(), receive func(b []byte, datagram bool), lost func(err error)) Line

	// Wait runs the world, and advances its time when nothing else happens, until done returns true or ctx ends.
	Wait(ctx context.Context, done func() bool)
	// Run waits until ctx ends or ended returns true, while other goroutines run the world. Then it calls finish.
	Run(ctx context.Context, ended func() bool, finish func())
	// Offload runs fn on a goroutine of its own, and then the function that it returns. Meanwhile the world's time stands still.
	Offload(fn func() (then func()))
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

// hosted is a Driver whose loop a Host can drive.
type hosted interface {
	Driver
	ownLoop(goroutine uint64)
	NextTimer() int64
}

// Round handles everything that is due, for a Host, whose goroutine is the loop meanwhile. Between rounds, the goroutine
// that drives the world may use objects.
func (l *Loop) Round(goroutine uint64) {
	l.driver.(hosted).ownLoop(goroutine)
	defer l.driver.(hosted).ownLoop(0)
	l.round()
}

// OnLoop reports whether the caller is on the loop, or in a handler of it, in dev mode.
func (l *Loop) OnLoop() bool { return l.driver.OnLoop() }

// NextTimer returns when the loop's next timer is due, 0 for never.
func (l *Loop) NextTimer() int64 { return l.driver.(hosted).NextTimer() }

// NextTimer returns when the next timer is due, unix nanoseconds, or 0.
func (s *State) NextTimer() int64 { return s.Timers.next() }

// GoroutineID is the number of the running goroutine.
func GoroutineID() uint64 { return goroutineID() }

// Turn is a kind of event in an object's life here.
type Turn uint8

// The turns.
const (
	Made     Turn = iota // by this side itself
	Entered              // with Fields
	Left                 // it may come back
	Deleted              // it is gone from the world
	Changed              // Field, from Old to Value
	Happened             // an event: Field with Value
	Called               // a call: Field with Value
	Moved                // to At
)

// Heard is an event that a repository has learned about an object.
type Heard struct {
	Turn   Turn
	ID     do.ID
	Class  *do.Class
	At     do.Location
	Field  *do.Field // nil where it is about the object
	Old    []byte    // nil: unset
	Value  []byte
	Fields []FieldValue // Entered: ascending by number
}

// FieldValue is a field and its encoded value.
type FieldValue struct {
	Field *do.Field
	Value []byte
}

// ends are the turns at the end of a life.
var ends = [...]Turn{Disable: Left, Delete: Deleted}

// Tell reports an event to Config.Heard.
func (o *Object) Tell(t Turn, f *do.Field, old, value []byte) {
	if o.s.Config.Heard == nil || (t == Left || t == Deleted) && o.Version.IsZero() { // it has never entered
		return
	}
	if o.UberDOG && f == nil || f != nil && value != nil && f.Check(value) != nil {
		return
	}
	h := Heard{Turn: t, ID: o.ID, Class: o.Class, At: o.At, Field: f, Old: old, Value: value}
	if t == Entered {
		for _, f := range o.Class.Stored() {
			if v := o.Values[f.Slot]; v != nil {
				h.Fields = append(h.Fields, FieldValue{f, v})
			}
		}
	}
	o.s.Config.Heard(h)
}

// Output is what a Client wants to send.
type Output struct {
	Stream    []byte   // whole frames
	Datagrams [][]byte // each has whole frames, and may be lost
	Received  uint64   // frames received so far, for a heartbeat by the connection itself; 0: not before the welcome
}
