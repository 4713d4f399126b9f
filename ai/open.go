package ai

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// ErrElsewhere is wrapped by the error of [Open] for an object that another process runs. Send that object a message,
// or call it through [Remote].
var ErrElsewhere = aicore.ErrElsewhere

// Open returns a stored object that the handler can change, such as a clan or a house. It loads the object if that is
// not in memory, and waits if it is being loaded. Its children are in memory, too, unless its zones sleep.
//
//	clan, err := ai.Open[Clan](ctx, repo, id)
//	if err != nil {
//		return err
//	}
//	clan.Gold += gift
//
// Open waits like a query: call it before you check and change what is stored, and not in a tick or in the method of a
// message. The handler can still run again after it.
//
// An object that Open has loaded is unloaded when it has been unused for 10 s, or for the time of its autodelete=. It
// is in use while a player is in it, and for about 10 s after Open or a field with the word load has asked for it. One
// with a well-known id stays. An object that is stored below a parent is loaded and unloaded with its zone.
//
// The error is [CodeNoObject] if there is no such object, and [CodeNoClass] if it is not of T's class or a subclass.
// Nothing is loaded then, so id may come from a player. It is [ErrElsewhere] if another process runs the object. Open
// does not load an object that has an Account and lacks the word onmap, since that is for its player's login to do.
func Open[T any](ctx context.Context, r *Repository, id do.ID) (*T, error) {
	class, err := classOf[T](r)
	if err != nil {
		return nil, fmt.Errorf("ai: open %s: %w", id, err)
	}

	obj, err := r.core.Open(ctx, id, class.Name())
	if err != nil {
		return nil, fmt.Errorf("ai: open %s %s: %w", class, id, err)
	}

	t, ok := do.As[T](obj)
	if !ok {
		return nil, fmt.Errorf("ai: open %s %s: %w: it is a %T", class, id, &Error{Code: CodeNoClass}, obj)
	}
	return t, nil
}
