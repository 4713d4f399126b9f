package repository

import (
	"bytes"
	"context"
	"reflect"
	"runtime"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Life is a turn in an object's life in one view.
type Life uint8

// The turns. An object that entered has exactly one of Disable and Delete at its end.
const (
	Generate Life = iota // it entered the view
	Disable              // it left the view and may come back
	Delete               // it is gone from the world
)

// LastTime is how long OnDisable and OnDelete may wait for other things.
const LastTime = 5 * time.Second

// String returns the name of the game's method for the turn.
func (l Life) String() string {
	return [...]string{Generate: "OnGenerate", Disable: "OnDisable", Delete: "OnDelete"}[l]
}

// Turn returns what is heard at the end of a life.
func (l Life) Turn() Turn { return [...]Turn{Disable: Left, Delete: Deleted}[l] }

// IsHandledBy reports whether a behaviour, which may be nil, has a method for the turn.
func (l Life) IsHandledBy(b *binding.Behaviour) bool {
	switch {
	case b == nil:
		return false
	case l == Generate:
		return b.Generates()
	case l == Disable:
		return b.Disables()
	}
	return b.Deletes()
}

// Task returns the task that runs the game's method for the turn.
func (l Life) Task(b *binding.Behaviour, in *binding.Instance) func(context.Context) error {
	run := [...]func(*binding.Behaviour, context.Context, *binding.Instance) error{
		Generate: (*binding.Behaviour).Generate, Disable: (*binding.Behaviour).Disable,
		Delete: (*binding.Behaviour).Delete,
	}[l]
	return func(ctx context.Context) error { return run(b, ctx, in) }
}

// EntriesTask returns the name and the task of a method like OnItemsEntry, for a change of a field from old to now.
// Either is nil if the field is unset. The task keeps both values, since the field may change again before it runs.
func EntriesTask(
	b *binding.Behaviour, in *binding.Instance, f *do.Field, old, now []byte,
) (name string, task func(context.Context) error) {
	own := func(value []byte) []byte {
		if value == nil {
			return f.Initial()
		}
		return bytes.Clone(value)
	}
	old, now = own(old), own(now)
	return "On" + f.Name + "Entry", func(ctx context.Context) error {
		return b.HandleEntries(ctx, in, f.Number, old, now)
	}
}

// TaskName marks functions that the game gave to Do, After or Every.
const TaskName = "task"

// HandlerName names a handler in errors and logs. That is the On method of a field, or else a task that is called what.
func HandlerName(f *do.Field, what string, task func(context.Context) error) string {
	switch {
	case f != nil:
		return "On" + f.Name
	case what == TaskName && task != nil:
		return FuncName(task)
	}
	return what
}

// FuncName returns the name of a function.
func FuncName(fn any) string { return runtime.FuncForPC(reflect.ValueOf(fn).Pointer()).Name() }

// Missed reports whether the On method with this context handles a value that was set earlier and missed: while the
// object was out of view, or because a message was lost (rule 167).
func Missed(ctx context.Context) bool {
	h, ok := loop.HandlerOf(ctx).(interface{ Missed() bool })
	return ok && h.Missed()
}
