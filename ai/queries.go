package ai

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Questions about any object of the world, whether it is in this repository or not, and orders for what is below one.
// Each waits for its answer: it is a save point. An object that does not exist is a CodeNoObject, or CodeNoParent where
// the question was about its zones.

// Child is an object below another.
type Child struct {
	ID   do.ID
	Zone do.Zone
}

// Children returns the objects below another, by zone, then id.
func (r *Repository) Children(ctx context.Context, id do.ID) ([]Child, error) {
	b, err := answer[wire.Children](ctx, r, id, func(c uint32) wire.Body { return &wire.GetChildren{Context: c, DO: id} })
	if err != nil {
		return nil, err
	}
	list := make([]Child, len(b.List))
	for i, l := range b.List {
		list[i] = Child{l.DO, l.Zone}
	}
	return list, nil
}

// CountChildren returns the number of objects below another, in all zones.
func (r *Repository) CountChildren(ctx context.Context, id do.ID) (int, error) {
	b, err := answer[wire.GetChildCountResp](ctx, r, id, func(c uint32) wire.Body { return &wire.GetChildCount{Context: c, DO: id} })
	return int(b.Count), err
}

// CountZones returns the number of objects in some zones of a parent. Repeated zones count once.
func (r *Repository) CountZones(ctx context.Context, parent do.ID, zones ...do.Zone) (int, error) {
	b, err := answer[wire.GetZonesCountResp](ctx, r, parent, func(c uint32) wire.Body {
		return &wire.GetZonesCount{Context: c, Parent: parent, Zones: zones}
	})
	return int(b.Count), err
}

// ActiveZones returns the zones below an object that are not empty, in ascending order.
func (r *Repository) ActiveZones(ctx context.Context, id do.ID) ([]do.Zone, error) {
	b, err := answer[wire.GetActiveZonesResp](ctx, r, id, func(c uint32) wire.Body { return &wire.GetActiveZones{Context: c, DO: id} })
	return b.Zones, err
}

// LocationOf returns where an object is.
func (r *Repository) LocationOf(ctx context.Context, id do.ID) (do.Location, error) {
	b, err := answer[wire.GetLocationResp](ctx, r, id, func(c uint32) wire.Body { return &wire.GetLocation{Context: c, DO: id} })
	return b.Location, err
}

// OwnerOf returns an object's owner, or a zero channel.
func (r *Repository) OwnerOf(ctx context.Context, id do.ID) (do.Channel, error) {
	b, err := answer[wire.GetOwnerResp](ctx, r, id, func(c uint32) wire.Body { return &wire.GetOwner{Context: c, DO: id} })
	return b.Owner, err
}

// AIOf returns the AI that runs an object, its own or its parent's, or a zero channel.
func (r *Repository) AIOf(ctx context.Context, id do.ID) (do.Channel, error) {
	return r.core.AIOf(ctx, id)
}

// ClassOf returns the class of an object, even if it is only in the database.
func (r *Repository) ClassOf(ctx context.Context, id do.ID) (*do.Class, error) {
	b, err := answer[wire.GetClassResp](ctx, r, id, func(c uint32) wire.Body { return &wire.GetClass{Context: c, DO: id} })
	if err != nil {
		return nil, err
	}
	class := r.Schema().ByNumber(b.Class)
	if class == nil {
		return nil, fmt.Errorf("ai: class of %s: %w: number %d", id, &wire.Error{Code: wire.CodeNoClass}, b.Class)
	}
	return class, nil
}

// IsActive reports whether an object is in memory. If it is just being activated, the answer follows that.
func (r *Repository) IsActive(ctx context.Context, id do.ID) (bool, error) {
	b, err := answer[wire.Activated](ctx, r, id, func(c uint32) wire.Body { return &wire.GetActivated{Context: c, DO: id} })
	return b.Active, err
}

// DeleteChildren deletes everything below an object, but not the object. It waits, as [Repository.DeleteZones] does.
func (r *Repository) DeleteChildren(ctx context.Context, id do.ID) error {
	r.core.DeleteUsedChildren(id)
	if err := r.core.SendTransaction("delete children of " + id.String()); err != nil {
		return err
	}

	_, err := answer[wire.Done](ctx, r, id, func(c uint32) wire.Body { return &wire.DeleteChildren{Context: c, Parent: id} })
	return err
}

// DeleteZones deletes the objects in some zones of a parent, with everything below them. It waits, so it ends the
// handler's transaction. If that changes something, the persistent objects that the handler has used in these zones are
// deleted as a part of it. Everything else follows, also what has arrived since the handler looked.
//
// In a zone that is too full to wake, it removes the rows without loading them.
func (r *Repository) DeleteZones(ctx context.Context, parent do.ID, zones ...do.Zone) error {
	r.core.DeleteUsedIn(parent, zones)
	if err := r.core.SendTransaction("delete zones of " + parent.String()); err != nil {
		return err
	}

	for {
		_, refusal := answer[wire.Done](ctx, r, parent, func(c uint32) wire.Body {
			return &wire.DeleteZones{Context: c, Parent: parent, Zones: zones}
		})
		if !errors.Is(refusal, wire.CodeOverload) {
			return refusal
		}

		cleared, err := r.clearOverfull(ctx, parent, zones)
		if err != nil || !cleared {
			return errors.Join(refusal, err)
		}
	}
}

// InheritAI gives an object the AI of its parent again, after SetAI.
func (r *Repository) InheritAI(ctx context.Context, id do.ID) error {
	_, err := answer[wire.Done](ctx, r, id, func(c uint32) wire.Body { return &wire.SetAI{Context: c, DO: id, Inherit: true} })
	return err
}

// TakeOver makes this the AI of an object, and waits until that and everything that inherits from it has entered, from
// whatever State: a whole district, for example. They leave the old AI.
func (r *Repository) TakeOver(ctx context.Context, id do.ID) error { return r.core.TakeOver(ctx, id) }

// answer asks the object's State and waits for an answer of type T, which is zero with an error.
func answer[T any, P interface {
	*T
	wire.Body
}](ctx context.Context, r *Repository, id do.ID, ask func(context uint32) wire.Body) (P, error) {
	b, err := r.Request(ctx, do.ObjectChannel(id), ask)
	if err != nil {
		return new(T), err
	}
	t, ok := b.(P)
	if !ok {
		return new(T), fmt.Errorf("ai: ask %s: unexpected %s", id, b.Type())
	}
	return t, nil
}
