package client

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
)

// ErrOffGrid is wrapped by errors about a position outside of the object's grid.
var ErrOffGrid = repository.ErrOffGrid

// Follow opens an interest around an owned object: in its zone, on a grid also in the cells around it, and in places that
// are seen through edges. With outer it shows the same around so many of the parents above: the street around a tavern, or
// the sea around a ship. The agent moves the interest with the object. If the daemon runs with interests: permitted, outer shows
// only what the player may see: see docs/games/access.md.
func (r *Repository) Follow(obj *do.Object, outer int) (Interest, error) {
	return r.core.Follow(obj, outer)
}

// Walk is Save for an object with a position that is followed on a grid. If the position has left its cell by more than the
// hysteresis, the object also moves to the new cell, in the same bundle. If the position is outside the grid, nothing is
// sent, and the error wraps ErrOffGrid, unless the game has put the object there and the step leads no further out.
func (r *Repository) Walk(obj *do.Object) error { return r.core.Walk(obj) }

// GridOf returns the grid below a parent, which is known while an object there is followed. Otherwise ok is false.
func (r *Repository) GridOf(parent do.ID) (g do.Grid, ok bool) { return r.core.GridOf(parent) }
