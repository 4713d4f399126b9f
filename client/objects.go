package client

import (
	"cmp"
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/wire"
)

// Session describes this client's session.
type Session struct {
	ID      do.ID // as the agent gave it
	Account do.ID // zero before login
	State   wire.SessionState
}

// Channel returns the session's channel, by which AIs address it.
func (s Session) Channel() do.Channel { return do.Session(s.ID) }

// Session returns the present state of the session.
func (r *Repository) Session() Session {
	return Session{ID: r.core.Session(), Account: r.core.Account(), State: r.core.SessionState()}
}

// Err returns why the session ended, or nil.
func (r *Repository) Err() error { return r.core.Err() }

// AddInterest makes the objects in zones below a parent visible. They enter as they arrive. Wait returns when all have
// entered, or the reason why they do not. That is CodeDenied for a zone that the game has not opened to this client. A
// refused interest keeps its handle until it is removed, or altered to what is allowed.
func (r *Repository) AddInterest(parent do.ID, zones ...do.Zone) (Interest, error) {
	return r.core.AddInterest(parent, zones...)
}

// Interests returns the open interests, including those that the server has opened.
func (r *Repository) Interests() []*Handle { return r.core.Handles() }

// Handle is an [Interest], with its Wait, Done, Alter and Remove. It also has Where() (parent do.ID, zones []do.Zone) and Closed() bool.
type Handle = clientcore.Handle

// UberDOG returns an UberDOG to send and call through.
func UberDOG[T any](r *Repository, id do.ID) (*T, error) {
	x, err := r.core.UberDOG(id)
	if err != nil {
		return nil, err
	}
	t, ok := do.As[T](x)
	if !ok {
		return nil, fmt.Errorf("client: uberdog %s: %w: it is a %T", id, ErrNoObject, x)
	}
	return t, nil
}

// Find returns the object with the id, as its own type, its class or a base class, or nil if it is neither in view nor owned, or of
// another type.
func Find[T any](r *Repository, id do.ID) *T {
	t, _ := do.As[T](r.core.Find(id))
	return t
}

// FindAll returns all objects of a type, or of a class whatever their type, in the order of their ids. Objects of subclasses are
// included if the class has the word subclasses: see [do.Traits].
func FindAll[T any](r *Repository) []*T { return clientcore.FindAll[T](r.core) }

// AwaitOwn waits until the client owns an object of a type or class: its avatar after a login, for example, since the answer to the
// login may come first. Of several it returns the one with the lowest id, and one of a subclass only if there is no other.
//
//	me, err := client.AwaitOwn[Avatar](ctx, c)
func AwaitOwn[T any](ctx context.Context, r *Repository) (*T, error) {
	var none T
	x, err := r.core.AwaitOwned(ctx, fmt.Sprintf("an own %T", none), func(x any) bool { _, ok := do.As[T](x); return ok })
	if err == nil && clientcore.OfSubclass[T](r.core, x) {
		exact := r.core.FindOwned(func(x any) bool {
			_, ok := do.As[T](x)
			return ok && !clientcore.OfSubclass[T](r.core, x)
		})
		x = cmp.Or(exact, x)
	}
	t, _ := do.As[T](x)
	return t, err
}

// Owned reports whether the client owns an object.
func (r *Repository) Owned(obj *do.Object) bool { return r.core.Owns(obj.ID()) }

// Allow notes that an AI has permitted this client to set fields of an object beyond their keywords.
func (r *Repository) Allow(obj *do.Object, names ...string) error { return r.core.Allow(obj, names...) }

// Schema returns the cluster's schema.
func (r *Repository) Schema() *do.Schema { return r.core.Schema() }

// Quiet reports whether no request of this client is open.
func (r *Repository) Quiet() bool { return r.core.Quiet() }

// View returns a copy of all objects, for tests and tools.
func (r *Repository) View() []ObjectView { return r.core.View() }

// Traffic counts what was sent and received.
//
//	FramesIn, DatagramsIn, BytesIn uint64 // frames on the stream; bytes of both
//	DatagramsOut, BytesOut         uint64
//	Updates                        uint64 // frames with new values that were applied
//	Stale                          uint64 // latest values that arrived too late
//	Entered, Left                  uint64 // objects
type Traffic = clientcore.Traffic

// Traffic returns the counts so far.
func (r *Repository) Traffic() Traffic { return r.core.Traffic() }

// ObjectView is what a client holds of one object, as View gives it.
//
//	ID       do.ID
//	Class    *do.Class
//	Location do.Location
//	Version  do.Version
//	Visible  bool          // in an interest
//	Owned    bool
//	AI       bool          // never on a client
//	Declared bool          // known without being seen
//	Pending  bool          // own writes are not settled
//	Fields   []fields.Pair // every value that is set, ascending by number
type ObjectView = repository.ObjectView

// Cacheable is implemented by behaviours whose Go objects are kept when they leave the view, up to Config.Cache of them. An
// object that comes back in the same life has the same Go object, with what the game stored there beside its fields. Its
// fields have their present values, and OnGenerate runs again. The method is Cacheable() bool.
type Cacheable = clientcore.Cacheable

// Deferrable is implemented by behaviours whose OnGenerate may run later, at most one in each Config.GenerateEvery, so that
// a crowd does not enter in one frame. Until then Find does not return the object. Its fields are kept up to date, and its
// handlers wait. An object that leaves first never appears. The method is Deferrable() bool.
type Deferrable = clientcore.Deferrable

// Missed reports whether the On method with this context handles a value that was set earlier and missed: while the object
// was out of view, or because a message was lost. Only On methods with a context can ask.
func Missed(ctx context.Context) bool { return repository.Missed(ctx) }

// ErrOwnerView is wrapped by errors about what an owner view cannot do. Fields are set on the object that Find returns.
var ErrOwnerView = clientcore.ErrOwnerView

// FindOwner returns the owner view of an object: a second Go object, of a behaviour that is registered for do.SideOwner (its
// name ends in OV), which exists as long as the ownership. It gets ownrecv fields and events, and calls from AIs, which it
// answers before the other Go object if both could. It can send and call, but not set fields: a handler that does fails with
// ErrOwnerView. Its broadcast values follow what others set, but only the other Go object has handlers for them.
func FindOwner[T any](r *Repository, id do.ID) *T {
	t, _ := do.As[T](r.core.FindOwner(id))
	return t
}

// Related waits until all objects of a list are generated, and returns them in the order of the list. Zero ids are skipped,
// and nil in the result. With an error, the result has the objects that are here.
func (r *Repository) Related(ctx context.Context, ids ...do.ID) ([]any, error) {
	return r.core.Related(ctx, ids...)
}

// ErrOffGrid is wrapped by errors about a position outside of the object's grid.
var ErrOffGrid = repository.ErrOffGrid

// Follow opens an interest around an owned object: in its zone, on a grid also in the cells around it, and in places that
// are seen through edges. With outer it shows the same around so many of the parents above: the street around a tavern, or
// the sea around a ship. The agent moves the interest with the object. outer shows only what the player may see: see
// https://github.com/otpd/otpd/blob/main/docs/games/access-in-depth.md#what-a-client-can-see-and-enter.
func (r *Repository) Follow(obj *do.Object, outer int) (Interest, error) {
	return r.core.Follow(obj, outer)
}

// Walk is Save for an object with a position that is followed on a grid. If the position has left its cell by more than the
// hysteresis, the object also moves to the new cell, in the same bundle. If the position is outside the grid, nothing is
// sent, and the error wraps ErrOffGrid, unless the game has put the object there and the step leads no further out.
func (r *Repository) Walk(obj *do.Object) error { return r.core.Walk(obj) }

// GridOf returns the grid below a parent, which is known while an object there is followed. Otherwise ok is false.
func (r *Repository) GridOf(parent do.ID) (g do.Grid, ok bool) { return r.core.GridOf(parent) }
