package clientcore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Follow opens an interest around an object that this client owns: in its zone, on a grid also in the cells around it, and
// with outer around so many of the parents above (rule 164). The agent moves the interest with the object.
func (hs *handles) Follow(x *do.Object, outer int) (*Handle, error) {
	o, err := hs.c.Record(x, "follow")
	switch {
	case err != nil:
		return nil, err
	case hs.c.failure != nil:
		return nil, hs.c.failure
	case !o.Owned:
		return nil, fmt.Errorf("repository: follow %s: %w: it is not owned", o.ID, repository.ErrDenied)
	case outer < 0 || outer > 255:
		return nil, fmt.Errorf("repository: follow %s: outer is %d, allowed is 0 to 255", o.ID, outer)
	}
	h, err := hs.newHandle(func(h *Handle) bool { return h.follows == o.ID })
	if err != nil {
		return nil, err
	}
	h.follows, h.outer = o.ID, outer
	h.follow(o, 0)
	return h, nil
}

func (h *Handle) follow(o *repository.Object, mark uint32) {
	h.send(&wire.ClientFollow{Context: h.operate(false, mark), Handle: h.id, Ref: h.c.ref(o), Outer: uint8(h.outer)})
}

// receiveGround learns the grid below a parent.
func (hs *handles) receiveGround(f *wire.ClientGround) error {
	delete(hs.grids, f.Parent)
	if len(f.Grid) == 0 {
		return nil
	}
	g, err := do.ParseGrid(f.Grid)
	if err != nil {
		return fmt.Errorf("grid of %s: %w", f.Parent, err)
	}
	if hs.grids == nil {
		hs.grids = make(map[do.ID]do.Grid)
	}
	hs.grids[f.Parent] = g
	return nil
}

// GridOf returns the grid below a parent, which is known while an object there is followed.
func (hs *handles) GridOf(parent do.ID) (g do.Grid, ok bool) {
	g, ok = hs.grids[parent]
	return g, ok
}

// Walk saves an owned object and moves it to the grid cell of its position.
func (c *Client) Walk(x *do.Object) error { return c.WalkOn(x, c.GridOf) }
