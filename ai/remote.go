package ai

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
)

// Remote returns a copy of an object of the world, whichever process runs it, to read it and to send events and calls to it:
//
//	friend, err := ai.Remote[Hero](ctx, repo, id)
//	if errors.Is(err, ai.CodeNoObject) {
//		return errors.New("not online")
//	}
//	...
//	return friend.Hear.Send(line)
//
// It waits for one round trip. The error is CodeNoObject if the object does not exist or is only in the database, and wire.CodeNoClass if it
// is not of T's class, so id may come from a player.
//
// The copy has the values, location and owner of that moment, and is not updated. Setting its fields has no effect outside of
// [Repository.Transact], and Save, Move and Delete fail. It can be kept for later handlers.
//
// An event leaves when the handler's changes are applied, and reaches its usual audience. That includes this process, if it is the object's
// AI. The event is lost if the object is gone by then, and the AI may miss it or handle it twice while the object passes to or from this
// process. Use a call where that matters.
func Remote[T any](ctx context.Context, r *Repository, id do.ID) (*T, error) {
	obj := new(T)
	in, err := do.Bind(obj)
	if err != nil {
		return nil, fmt.Errorf("ai: remote %s: %w", id, err)
	}
	if err := r.core.Remote(ctx, id, in); err != nil {
		return nil, err
	}
	return obj, nil
}

// Offline returns those of the accounts that have no session at any daemon, in the given order. It waits for one round trip, however many
// they are. A player who has lost the connection is online for as long as the session waits.
//
// The question follows what the handler has sent to do.Account(id) before. So it tells who did not get that, except for a player who logs
// in or out at that very moment.
func (r *Repository) Offline(ctx context.Context, accounts ...do.ID) ([]do.ID, error) {
	return r.core.Offline(ctx, accounts)
}
