package sim

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// With Options.Dungeons, players also watch some avatars. A client sees these wherever they are, with their present values.

// Circle is given to a session, which then watches its Friends.
type Circle struct {
	do.Object
	Friends []do.ID `do:"required,ownrecv,watch"`
}

type circleHere struct {
	Circle
	life
}

// changeFriends gives the owner of an avatar other friends, or a circle if it has none.
func (a *process) changeFriends(v *avatarAI) {
	w, session := a.w, v.Owner()
	c := oneOf(a, func(c *circleHere) bool { return c.Owner() == session })
	isNew := c == nil
	if isNew {
		c = made[circleHere](a)
	}
	c.Friends = nil
	for range w.rand.IntN(4) {
		if id := w.someone(); !w.places[id] && !id.IsWellKnown() { // the oracles know auto zones only of what is seen at a location
			c.Friends, w.befriended[tie{session, id}] = append(c.Friends, id), true
		}
	}
	if isNew {
		a.create(c, aicore.Place{ID: w.newID(0, "circle"), Owner: session}, "circle")
	} else {
		a.attempt("save", c.Save())
	}
}

// watches reports whether a circle of the session names an object.
func (t truth) watches(session do.Channel, id do.ID) bool {
	if !t.w.befriended[tie{session, id}] {
		return false
	}
	for _, o := range t.objects { // only whether there is one counts
		if o.Owner != session || o.Class.Name() != "Circle" {
			continue
		}
		n, rest, _ := fields.ReadArrayHeader(valueOf(o.Fields, o.Class.Marked(fields.Watch)))
		for range n {
			var friend []byte
			if friend, rest, _ = fields.ReadBin(rest); do.ID(friend) == id {
				return true
			}
		}
	}
	return false
}
