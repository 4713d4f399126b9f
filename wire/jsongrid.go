package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// A JSON client only sets its position. When that leaves the cell of a grid, the set becomes a move to the next cell, as in the client
// libraries (rule 169).

// jsonMove is a move that has not been answered.
type jsonMove struct {
	object *jsonObject // nil: the request is not a move
	to     do.Location
	step   bool // it was a set, so the client does not know where it leads
}

// destination returns where an object will be after the unanswered moves of the client.
func (o *jsonObject) destination() do.Location {
	if o.moves > 0 {
		return o.heading
	}
	return o.at
}

// appendGround notes the grid below a parent, and tells the client.
func (j *JSON) appendGround(dst []byte, f *ClientGround) []byte {
	ground := struct {
		Parent string   `json:"parent"`
		Grid   *do.Grid `json:"grid,omitempty"`
	}{Parent: f.Parent.String()}
	delete(j.grids, f.Parent)
	if g, err := do.ParseGrid(f.Grid); err == nil && g != (do.Grid{}) {
		if j.grids == nil {
			j.grids = map[do.ID]do.Grid{}
		}
		j.grids[f.Parent], ground.Grid = g, &g
	}
	return (&jsonMessage{Method: "Ground", Message: ground}).append(dst)
}

// set returns the frame for the newest request, which is a set.
func (j *JSON) set(f *ClientSet) Frame {
	alias, _ := f.Ref.Alias()
	o := j.aliases[alias]
	if o == nil || o.why&jsonOwned == 0 || j.NoRelocate {
		return f
	}
	at := o.destination()
	grid := j.grids[at.Parent]
	x, y, ok := j.class(o.class).PositionIn(f.Fields)
	if !ok || !grid.Contains(at.Zone) {
		return f
	}
	zone, ok := grid.Next(at.Zone, x, y)
	if !ok || zone == at.Zone { // the agent refuses a position outside of the grid
		return f
	}
	return j.move(&ClientMove{Context: f.Context, Ref: f.Ref, Location: do.Location{Parent: at.Parent, Zone: zone}, Fields: f.Fields}, true)
}

// move notes that the newest request is a move.
func (j *JSON) move(f *ClientMove, step bool) Frame {
	alias, _ := f.Ref.Alias()
	if o := j.aliases[alias]; o != nil {
		o.moves, o.heading = o.moves+1, f.Location
		request := j.asked[f.Context]
		request.move = jsonMove{o, f.Location, step}
		j.asked[f.Context] = request
	}
	return f
}

// moved notes the answer to a request, which may be a move. The agent sends no ClientLocation to the mover, so moved returns one if the
// client needs it.
func (j *JSON) moved(context uint32, done bool) *ClientLocation {
	m := j.asked[context].move
	if m.object == nil {
		return nil
	}
	if m.object.moves--; !done {
		return nil
	}
	if m.object.at = m.to; !m.step || j.aliases[m.object.alias] != m.object {
		return nil
	}
	return &ClientLocation{Alias: m.object.alias, Location: m.to}
}

// oneField returns the fields of a set of one field.
func oneField(n fields.Number, value []byte) fields.Map {
	return fields.MapOf(fields.Pair{Number: n, Value: value})
}
