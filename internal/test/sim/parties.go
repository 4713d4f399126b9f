package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/stateserver"
)

// An AI sets the party of an avatar together with its plan, which begins with the party's number. So whoever sees a plan must have owned
// an avatar in that party. When all is quiet, the members that see the avatar have its present plan.

// join puts an avatar into a party, or in none if it is 0.
func (v *avatarAI) join(party uint32, plan string) {
	v.Party, v.Plan = party, fmt.Sprint(party, " ", plan)
}

// formParty puts some avatars of players into one party, one after the other, and the others into none.
func (a *process) formParty() {
	for _, x := range a.mine() {
		if v, ok := x.(*avatarAI); ok && v.Owner().Kind == do.KindSession {
			party := uint32(0)
			if a.w.chance(70) {
				party = 2
			}
			v.join(party, a.w.word("p"))
		}
	}
}

// plans reports whether clients that are in the object's party have its value of f, and a is one of them. An AI has it if it sees the object.
func (t truth) plans(a *actor, o stateserver.Scanned, f *do.Field, v *repository.ObjectView) bool {
	if !f.Keywords.Has(fields.Party) || !v.Visible {
		return false
	}
	if a.player == nil || v.Owned {
		return true
	}
	party := partyOf(o)
	return party != nil && slices.ContainsFunc(t.ids, func(id do.ID) bool {
		x := t.objects[id]
		return x.Owner == do.Session(a.player.conn.session) && bytes.Equal(partyOf(x), party)
	})
}

// partyOf returns the value of the partyid field, nil if the object is in no party.
func partyOf(o stateserver.Scanned) []byte {
	f := o.Class.Marked(fields.PartyID)
	if f == nil || bytes.Equal(valueOf(o.Fields, f), f.Initial()) {
		return nil
	}
	return valueOf(o.Fields, f)
}

// planIn is the id of an avatar, and the encoded values of its plan and its party.
type planIn [3]string

// notePlan notes the party in which an avatar has its plan. If two AIs write at once, each may win one field, and the plan names another party.
func (t *tellings) notePlan(id do.ID) {
	told := func(name string) []string {
		return t.list[slot{id, int(t.w.schema.Class("Avatar").FieldByName(name).Number)}]
	}
	if plans, parties := told("Plan"), told("Party"); len(plans) > 0 && len(parties) > 0 {
		t.plans[planIn{string(id[:]), plans[len(plans)-1], parties[len(parties)-1]}] = true
	}
}

// sawPlan checks that a client was ever in the party whose plan it sees.
func (a *actor) sawPlan(v *repository.ObjectView, f *do.Field, value []byte) {
	plan, _, _ := fields.ReadString(value)
	owned := a.w.tellings.owned[do.Session(a.player.conn.session)]
	party := v.Class.Marked(fields.PartyID)
	number, _, _ := strings.Cut(string(plan), " ")
	if owned[v.ID] {
		return
	}
	for id := range owned { // only whether there is one counts, and not which
		if slices.ContainsFunc(a.w.tellings.list[slot{id, int(party.Number)}], func(told string) bool {
			return party.Type.Text([]byte(told)) == number || a.w.tellings.plans[planIn{string(v.ID[:]), string(value), told}]
		}) {
			a.w.count.Plans++
			return
		}
	}
	a.w.problem("%s sees the plan %q of %s, and was never in that party", a.name, plan, a.w.nameOf(v.ID))
}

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
	if t.anonymous || !t.w.befriended[tie{session, id}] {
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
