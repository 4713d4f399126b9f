package tables

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/sheet"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// keeper keeps a table up to date in one repository, and belongs to its loop.
type keeper[K Key, T any] struct {
	table *Table[K, T]
	repo  *ai.Repository
	core  *aicore.State
	shelf *shelf
	log   *slog.Logger

	// versions has the one that was in force at the last refresh, and then those that start later.
	versions []loaded[K, T]
	unusable map[string]error // why this release cannot use the versions with these sums

	refreshing bool // a handler is in refresh. They take turns, so that an older history never replaces a newer one
	turns      loop.Waitlist
	following  bool   // a handler of follow is under way
	again      bool   // it has to start over, because a push was announced meanwhile
	trouble    string // the error of follow that was logged last

	server    *server[K, T] // nil until the game has begun, and in a guest
	announced []string      // the pages of the version that clients were last told of
	nextStart *loop.Timer   // tells clients of the next version
}

// loaded is a version with its rows.
type loaded[K Key, T any] struct {
	tablestore.Version
	*content[K, T]
}

// what names the waits of this package.
const what = "table"

func (k *keeper[K, T]) at(now int64) (content any, until int64) {
	i := 0
	for ; i+1 < len(k.versions); i++ {
		if start := k.versions[i+1].From.UnixNano(); start > now {
			return k.versions[i].content, start
		}
	}
	return k.versions[i].content, forever
}

// history returns the stored versions, and the way to their rows.
func (k *keeper[K, T]) history(ctx context.Context) (*tablestore.Store, tablestore.History, error) {
	ask := func(ctx context.Context, to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
		return k.core.Request(ctx, what, to, build)
	}
	store, ok := tablestore.Open(k.core.ClusterSchema, ask)
	if !ok { // a guest adds no classes
		return nil, tablestore.History{Table: k.table.name}, nil
	}

	h, err := store.History(ctx, k.table.name)
	return store, h, err
}

// load returns the rows of a version. If the game cannot use them, the error is a *tablestore.MisfitError.
func (k *keeper[K, T]) load(
	ctx context.Context, store *tablestore.Store, v tablestore.Version,
) (*content[K, T], error) {
	if v.Number == 0 {
		return k.table.shipped()
	}
	if i := slices.IndexFunc(k.versions, func(l loaded[K, T]) bool { return l.Sum == v.Sum }); i >= 0 {
		return k.versions[i].content, nil
	}
	if err := k.unusable[v.Sum]; err != nil {
		return nil, tablestore.Misfit(k.table.name, v, err)
	}

	packed, err := store.Packed(ctx, k.table.name, v)
	if err != nil {
		return nil, err
	}

	c, err := offload(ctx, k.repo, func() (*content[K, T], error) { return k.table.unpack(packed) })
	if problems, ok := errors.AsType[*sheet.Problems](err); ok {
		k.unusable[v.Sum] = problems
	}
	return c, tablestore.Misfit(k.table.name, v, err)
}

// refresh loads the versions that are in force or wait. If the game cannot use one of them, its place stays with the
// version before it, and the error says so.
func (k *keeper[K, T]) refresh(ctx context.Context) error {
	if err := k.turns.Until(&k.core.Scheduler, ctx, what, func() bool { return !k.refreshing }); err != nil {
		return err
	}
	k.refreshing = true
	defer func() {
		k.refreshing = false
		k.turns.Wake(&k.core.Scheduler)
	}()

	store, h, err := k.history(ctx)
	if err != nil {
		return err
	}

	var next []loaded[K, T]
	var unusable error
	for _, v := range h.Since(k.repo.Now()) {
		c, err := k.load(ctx, store, v)
		switch {
		case err == nil:
			next = append(next, loaded[K, T]{v, c})
		case !isUnusable(err):
			return err
		case len(next) == 0:
			next, unusable = append(next, k.inForce()), err
		default:
			unusable = errors.Join(unusable, err)
		}
	}

	k.versions, k.shelf.newest = next, nil
	k.announce()
	return unusable
}

// isUnusable reports whether an error of load lasts until an operator does something.
func isUnusable(err error) bool {
	_, misfit := errors.AsType[*tablestore.MisfitError](err)
	return misfit || errors.Is(err, tablestore.ErrDamaged)
}

// inForce returns the version that a new handler would see.
func (k *keeper[K, T]) inForce() loaded[K, T] {
	content, _ := k.at(k.repo.Now().UnixNano())
	return k.versions[slices.IndexFunc(k.versions, func(l loaded[K, T]) bool { return l.content == content })]
}

// follow has the table refreshed in the background.
func (k *keeper[K, T]) follow() {
	if k.following || !k.core.Works() {
		k.again = k.following
		return
	}

	k.following, k.again = true, false
	k.core.Spawn(&aicore.Handler{What: what, Task: k.refresh, Durable: true, After: func(err error) {
		k.following = false
		k.noteTrouble(err)
		if k.again {
			k.follow()
		}
	}})
}

// noteTrouble logs an error of refresh, unless the last one was the same.
func (k *keeper[K, T]) noteTrouble(err error) {
	before := k.trouble
	k.trouble = fmt.Sprint(err)

	switch {
	case err == nil || k.trouble == before:
	case isUnusable(err):
		k.log.Error("tables: this process cannot use a version, and keeps the one before it", "err", err)
	default: // the database's own log tells of an outage
		k.log.Debug("tables: the versions cannot be read at the moment", "err", err)
	}
}

// announce tells clients if what they see has changed, and arranges that for the next version's start.
func (k *keeper[K, T]) announce() {
	if k.server == nil {
		return
	}

	if names := k.inForce().names; !slices.Equal(names, k.announced) {
		k.announced = names
		k.background(func() error { return k.server.Changed.SendTo(do.AllClients(), struct{}{}) })
	}

	k.core.Timers.Stop(k.nextStart)
	now := k.repo.Now()
	if _, until := k.at(now.UnixNano()); until != forever {
		k.nextStart = k.core.Timers.After(time.Unix(0, until).Sub(now), k.announce)
	}
}

// background sends an event in a handler of its own, so that it leaves whatever becomes of the running one.
func (k *keeper[K, T]) background(send func() error) {
	task := func(context.Context) error { return send() }
	k.core.Spawn(&aicore.Handler{What: what, Task: task, Durable: true, After: k.noteTrouble})
}

// offload returns the results of a function that runs outside of the loop.
func offload[R any](ctx context.Context, r *ai.Repository, fn func() (R, error)) (result R, _ error) {
	var computed R // fn goes on after a timeout, so this may only be read if it has returned
	var failed error
	err := r.Offload(ctx, what, func() error {
		computed, failed = fn()
		return nil
	})
	if err != nil {
		return result, err
	}
	return computed, failed
}
