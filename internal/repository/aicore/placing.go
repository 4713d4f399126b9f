package aicore

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// PlaceIn does not know which class its place is for. So while the processes of a pool differ, the State names
// substitutes for the classes that the chosen one does not know, and Create and Activate look them up.

// substitutes has the SeatsPicked.Others of the last answer that has named each seat.
type substitutes map[do.Channel][]wire.ClassSeat

// LeastLoaded waits for the AI of a pool that is to get the next instance.
func (s *State) LeastLoaded(ctx context.Context, name string) (do.Channel, error) {
	first, what := RoleChannel(name), fmt.Sprintf("place in pool %q", name)
	b, err := s.Request(ctx, what, do.ObjectChannel(first.ID), func(c uint32) wire.Body {
		return &wire.PickSeats{Context: c, Pool: first, Visitors: s.visitors()}
	})
	if err != nil {
		return do.Channel{}, err
	}

	picked, ok := b.(*wire.SeatsPicked)
	if !ok {
		return do.Channel{}, fmt.Errorf("repository: %s: unexpected %s", what, b.Type())
	}
	s.substitutes[picked.AI] = picked.Others
	return picked.AI, nil
}

// visitors returns the classes of the players' objects that the running handler has used.
func (s *State) visitors() (classes []uint32) {
	h, err := s.CurrentHandler()
	if err != nil {
		return nil
	}

	for _, id := range h.Used() {
		if o := s.Objects[id]; o != nil && o.Owner.Kind == do.KindSession {
			classes = append(classes, o.Class.Number())
		}
	}
	return classes
}

// mayLeavePool reports whether a place is from PlaceIn, and has a parent with which an object could be loaded.
func (s *State) mayLeavePool(p Place) bool {
	_, picked := s.substitutes[p.AI]
	return picked && !p.At.IsZero()
}

// checkPool refuses an object that would not stay in the pool that it is placed in.
func (s *State) checkPool(p Place, class *do.Class) error {
	if !s.mayLeavePool(p) || !persist.ComesWithZone(class) {
		return nil
	}
	return fmt.Errorf("%w: a persistent %s with a parent is loaded with that parent, and run by its game: "+
		"leave At empty in the Place from PlaceIn, so that it stays in the pool", do.ErrOverlooked, class)
}

// suit returns a place with the seat that knows a class.
func (all substitutes) suit(p Place, class uint32) Place {
	for _, other := range all[p.AI] {
		if other.Class != class {
			continue
		}

		if p.Owner == p.AI {
			p.Owner = other.AI
		}
		p.AI = other.AI
	}
	return p
}

// suitStored is checkPool and suit for a stored object. It asks for the class if that matters.
func (s *State) suitStored(ctx context.Context, p Place, id do.ID) (Place, error) {
	if len(s.substitutes[p.AI]) == 0 && !(s.mayLeavePool(p) && s.ClusterSchema.Traits().Persistent) {
		return p, nil
	}

	asPicked := substitutes{p.AI: s.substitutes[p.AI]}
	number, err := s.askClass(ctx, id)
	if err != nil {
		return p, err
	}

	if class := s.ClusterSchema.ByNumber(number); class != nil {
		if err := s.checkPool(p, class); err != nil {
			return p, fmt.Errorf("repository: activate %s: %w", id, err)
		}
	}
	return asPicked.suit(p, number), nil
}

// askClass returns the number of the class of an object that is being activated.
func (s *State) askClass(ctx context.Context, id do.ID) (uint32, error) {
	b, err := s.Request(ctx, "activate "+id.String(), do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.GetClass{Context: c, DO: id}
	})
	if stored, ok := b.(*wire.GetClassResp); ok {
		return stored.Class, nil
	}
	return wire.AnyClass, err
}
