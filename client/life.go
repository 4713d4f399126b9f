package client

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
)

// Cacheable is implemented by behaviours whose Go objects are kept when they leave the view, up to Config.Cache of them. An
// object that comes back in the same life has the same Go object, with what the game stored there beside its fields. Its
// fields have their present values, and OnGenerate runs again. The method is Cacheable() bool.
type Cacheable = repository.Cacheable

// Deferrable is implemented by behaviours whose OnGenerate may run later, at most one in each Config.GenerateEvery, so that
// a crowd does not enter in one frame. Until then Find does not return the object. Its fields are kept up to date, and its
// handlers wait. An object that leaves first never appears. The method is Deferrable() bool.
type Deferrable = repository.Deferrable

// Missed reports whether the On method with this context handles a value that was set earlier and missed: while the object
// was out of view, or because a message was lost. Only On methods with a context can ask.
func Missed(ctx context.Context) bool { return repository.Missed(ctx) }

// ErrOwnerView is wrapped by errors about what an owner view cannot do. Fields are set on the object that Find returns.
var ErrOwnerView = repository.ErrOwnerView

// FindOwner returns the owner view of an object: a second Go object, of a behaviour that is registered for do.SideOwner (its
// name ends in OV), which exists as long as the ownership. It gets ownrecv fields and events, and calls from AIs, which it
// answers before the other Go object if both could. It can send and call, but not set fields: a handler that does fails with
// ErrOwnerView.
func FindOwner[T any](r *Repository, id do.ID) *T {
	t, _ := do.As[T](r.core.FindOwner(id))
	return t
}

// Related waits until all objects of a list are generated, and returns them in the order of the list. Zero ids are skipped,
// and nil in the result. With an error, the result has the objects that are here.
func (r *Repository) Related(ctx context.Context, ids ...do.ID) ([]any, error) {
	return r.core.Related(ctx, ids...)
}
