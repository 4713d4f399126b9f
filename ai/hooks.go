package ai

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// Invocation is a call or an event that is about to be handled. [CallerOf] tells who has sent it.
type Invocation struct {
	Class  string // of the object
	Field  string // Buy for OnBuy
	Object do.ID
	Arg    any // has the type of the On method's argument; nil if that takes none
}

// Next runs the rest of the middleware and then the On method, and returns the method's results. The reply of an event is nil.
type Next = func(ctx context.Context, arg any) (reply any, err error)

// Use adds middleware, which runs around the On method of each call and event, of all objects and UberDOGs. The first one that was added is
// the outermost. It does not see changes of fields, inputs or timers.
//
//	repo.Use(func(ctx context.Context, in ai.Invocation, next ai.Next) (any, error) {
//		if in.Class == "Admin" && !admins[ai.CallerOf(ctx).Account] {
//			return nil, errNoAdmin
//		}
//		return next(ctx, in.Arg)
//	})
//
// Middleware is part of the handler: it may wait and change objects, an error undoes the method's changes, too, and it runs again when the
// handler does. It may replace the argument and the reply by others of the same Go type. Any other type fails the handler. When next returns,
// the method's changes have not been sent yet, and can still be refused.
func (r *Repository) Use(middleware func(ctx context.Context, in Invocation, next Next) (reply any, err error)) {
	r.core.Use(func(ctx context.Context, in aicore.Invocation, next Next) (any, error) {
		return middleware(ctx, Invocation(in), next)
	})
}

// Route decides which process gets each call to an UberDOG that several processes serve. Each of them calls it after Serve, with its own name
// and the same function:
//
//	repo.Route(game.Matchmaker, region, func(ctx context.Context, call ai.Invocation) (string, error) {
//		data, err := repo.Session(ai.CallerOf(ctx).Channel).Data(ctx)
//		return data["region"], err
//	})
//
// choose runs as a handler in the process that would get the call anyway, and may wait. If it returns "" or that process's name, the call is
// handled there. Otherwise it goes to a process with that name, at the cost of one more message, and is not routed again. If there is none,
// the caller gets CodeNoAI. An error of choose is the call's answer. Several processes may have the same name, and share its calls.
//
// A caller's calls keep their order only if they go to the same name and choose does not wait. Events still reach all processes.
func (r *Repository) Route(id do.ID, name string, choose func(ctx context.Context, call Invocation) (name string, err error)) error {
	return r.core.Route(id, name, func(ctx context.Context, in aicore.Invocation) (string, error) {
		return choose(ctx, Invocation(in))
	})
}

// stopTime is how long the functions of OnStop may take together.
const stopTime = 5 * time.Second

// OnStop adds a function that runs as a handler when the context of Run has ended, while the process still has its objects and answers calls.
// It may wait, for Commit for example. The functions run one after the other, the last one first, and have 5 s together. Run returns their
// errors. They do not run after Close, or if Run ends with an error of its own.
//
// For the start, see Config.RestoreAtStart, or call Do before Run.
func (r *Repository) OnStop(fn func(ctx context.Context) error) { r.onStop = append(r.onStop, fn) }

// stop runs the functions of OnStop.
func (r *Repository) stop() (err error) {
	if len(r.onStop) == 0 {
		return nil
	}
	limited, cancel := context.WithTimeout(context.Background(), stopTime)
	defer cancel()
	end := r.loop.Now() + int64(stopTime) // the clock of a test's world is not that of limited
	for _, fn := range slices.Backward(r.onStop) {
		if r.ended() {
			break
		}
		done, result := false, context.DeadlineExceeded
		r.loop.Post(func() { r.core.Do(limited, fn, func(err error) { done, result = true, err }) })
		r.loop.Until(limited, func() bool { return done || r.ended() || r.loop.Now() >= end })
		if result != nil {
			err = errors.Join(err, fmt.Errorf("ai: OnStop: %w", result))
		}
		if !done {
			break
		}
	}
	return err
}

// Error is an error that the cluster returned. errors.Is(err, CodeGone) checks its code. If a handler returns one, its
// caller gets that code. The caller also gets the text of an Error that the game made; that of the cluster is logged.
type Error = wire.Error

// Code says why the cluster refused a request.
type Code = wire.Code

// The codes that most games ask for. Package wire has all, and says what they mean: errors.Is(err, wire.CodeRequired) works, too.
const (
	CodeNoObject = wire.CodeNoObject
	CodeExists   = wire.CodeExists
	CodeNoClass  = wire.CodeNoClass
	CodeDenied   = wire.CodeDenied
	CodeUnique   = wire.CodeUnique
	CodeConflict = wire.CodeConflict
	CodeAway     = wire.CodeAway
	CodeReadOnly = wire.CodeReadOnly
	CodeDiskFull = wire.CodeDiskFull
	CodeDBError  = wire.CodeDBError
	CodeGone     = wire.CodeGone
	CodeUnknown  = wire.CodeUnknown
	CodeNotReady = wire.CodeNotReady
	CodeOverload = wire.CodeOverload
	CodeNoAI     = wire.CodeNoAI
	CodeActive   = wire.CodeActive
	CodeLinkLost = wire.CodeLinkLost
	CodeTimeout  = wire.CodeTimeout
	CodeAsleep   = wire.CodeAsleep
	CodeFull     = wire.CodeFull
)
