package sim

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/stateserver"
)

// With Options.Secrets, AIs also run spies, which hide, change parties and owners, and climb on top of each other.
// Sessions get lenses that reveal some of them. In the end every view is exact, and leaks.go checks all that was sent.

// Spy has a field for each way in which values travel. Each of its texts is a marker, which is used only once.
type Spy struct {
	do.Object
	Hidden bool             `do:"required,hidden"`
	Party  uint32           `do:"required,broadcast,partyid"`
	Alias  string           `do:"required,broadcast"`
	Trail  string           `do:"ram,broadcast,latest"`
	Cough  do.Event[string] `do:"broadcast"`
	Code   string           `do:"required,watched"`
	Pulse  string           `do:"ram,watched,latest"`
	Files  []string         `do:"ram,watched,ownrecv"` // long enough for patches
	Rustle do.Event[string] `do:"watched"`
	Steps  int32            `do:"ram,broadcast,latest"` // for small values
}

// Lens is given to a session.
type Lens struct {
	do.Object
	Party   uint32  `do:"required,broadcast,partyid"`
	Friends []do.ID `do:"required,ownrecv,watch"`
	Sight   []do.ID `do:"required,ownrecv,watch,seehidden"`
	Open    []do.ID `do:"required,ownrecv,watch,seewatched"`
}

type spyHere struct {
	Spy
	life
}

type lensHere struct {
	Lens
	life
}

// runSpies performs one random action on a spy or a lens.
func (a *process) runSpies() {
	w := a.w
	avatar := oneOf(a, func(v *avatarAI) bool { return v.Owner().Kind == do.KindSession })
	spy := oneOf[spyHere](a, nil)

	switch n := w.rand.IntN(100); {
	case spy == nil || n < 4:
		a.makeSpy()
	case n < 5:
		a.attempt("delete", spy.Delete())
	case n < 35 && avatar != nil:
		a.changeLens(avatar.Owner())
	case n < 39 && avatar != nil:
		a.try("give", func(ctx context.Context) error { return a.ai.SetOwner(ctx, spy.ID(), avatar.Owner()) })
	case n < 50:
		spy.Trail = w.leaks.marker()
		spy.Pulse = w.leaks.marker()
		a.attempt("save", spy.Save())
	default:
		a.try("spy", func(context.Context) error { return a.changeSpy(spy) })
	}
}

func (a *process) makeSpy() {
	w, spy := a.w, made[spyHere](a)
	spy.Hidden = w.chance(40)
	spy.Alias = w.leaks.marker()
	spy.Code = w.leaks.marker()
	for range 24 {
		spy.Files = append(spy.Files, w.leaks.marker())
	}

	place := aicore.Place{ID: w.newID(0, "spy"), At: w.hideout()}
	if a.create(spy, place, "spy") {
		w.spies = append(w.spies, place.ID)
	}
}

// someSpy returns a spy, usually a living one.
func (w *world) someSpy() do.ID {
	living := slices.DeleteFunc(slices.Clone(w.spies), func(id do.ID) bool { return w.told.died[id] != 0 })
	if len(living) == 0 || w.chance(3) {
		return pick(w, w.spies)
	}
	return pick(w, living)
}

// spyParty returns no party, or one that no avatar is in: the oracle of their plans knows only avatars.
func (w *world) spyParty() uint32 { return 10 * w.rand.Uint32N(4) }

// hideout returns a location on a street, or below a spy.
func (w *world) hideout() do.Location {
	if len(w.spies) > 0 && w.chance(40) {
		return do.Location{Parent: w.someSpy(), Zone: 1}
	}
	return do.Location{Parent: do.WellKnown(10), Zone: do.Zone(1 + w.rand.IntN(2))}
}

// changeSpy changes several things in one handler.
func (a *process) changeSpy(spy *spyHere) error {
	w := a.w
	spy.Alias = w.leaks.marker()
	if w.chance(30) {
		a.attempt("sneak", spy.Move(w.hideout()))
	}
	if w.chance(35) {
		spy.Hidden = !spy.Hidden
	}
	if w.chance(15) {
		spy.Party = w.spyParty()
	}
	if w.chance(50) && len(spy.Files) > 0 {
		spy.Code = w.leaks.marker()
		spy.Files[w.rand.IntN(len(spy.Files))] = w.leaks.marker()
	}
	if w.chance(20) {
		spy.Pulse = w.leaks.marker()
	}

	a.attempt("save", spy.Save())
	if w.chance(50) {
		return spy.Rustle.Send(w.leaks.marker())
	}
	return spy.Cough.Send(w.leaks.marker())
}

// changeLens changes what a session watches, and gives it a lens if it has none.
func (a *process) changeLens(session do.Channel) {
	w := a.w
	lens := oneOf(a, func(l *lensHere) bool { return l.Owner() == session })
	isNew := lens == nil
	if isNew {
		lens = made[lensHere](a)
	}

	for _, list := range []*[]do.ID{&lens.Friends, &lens.Sight, &lens.Open} {
		if w.chance(50) {
			continue
		}
		*list = nil
		for range w.rand.IntN(4) {
			id := w.someSpy()
			*list = append(*list, id)
			w.befriended[tie{session, id}] = true
		}
	}
	if w.chance(30) {
		lens.Party = w.spyParty()
	}

	if isNew {
		a.create(lens, aicore.Place{ID: w.newID(0, "lens"), Owner: session}, "lens")
	} else {
		a.attempt("save", lens.Save())
	}
}

// lookForSpies opens a zone in which spies may be, whether its parent is hidden or not.
func (c *player) lookForSpies() {
	if len(c.handles) >= 4 {
		if h := c.handles[0]; !h.Closed() {
			c.attempt("close interest", h.Remove())
		}
		c.handles = c.handles[1:]
	}

	at := c.w.hideout()
	if h, err := c.client.AddInterest(at.Parent, at.Zone); err == nil {
		c.handles = append(c.handles, h)
	}
}

// rightsIn returns the rights that the values of an object give its owner, such as "Sight ID" and "Party 2".
func rightsIn(id do.ID, class *do.Class, values fields.Map) []string {
	rights := []string{right("Owner", id)}
	if party := partyIn(class, values); party != 0 {
		rights = append(rights, right("Party", party))
	}

	for _, f := range class.Stored() {
		if !f.Keywords.Has(fields.Watch) {
			continue
		}
		n, rest, _ := fields.ReadArrayHeader(valueOf(values, f))
		for range n {
			var named []byte
			named, rest, _ = fields.ReadBin(rest)
			rights = append(rights, right(f.Name, do.ID(named)))
		}
	}
	return rights
}

func right(kind string, to any) string { return fmt.Sprint(kind, " ", to) }

func partyIn(class *do.Class, values fields.Map) (party uint64) {
	if f := class.Marked(fields.PartyID); f != nil {
		party, _, _ = fields.ReadUint(valueOf(values, f))
	}
	return party
}

func hiddenIn(class *do.Class, values fields.Map) (hidden bool) {
	if class.Name() == "Spy" {
		hidden, _, _ = fields.ReadBool(valueOf(values, class.FieldByName("Hidden")))
	}
	return hidden
}

// has reports whether a session has a right in the end.
func (t truth) has(session do.Channel, kind string, to any) bool {
	if t.anonymous && kind != "Party" {
		return false
	}
	return slices.ContainsFunc(t.ids, func(id do.ID) bool {
		o := t.objects[id]
		return o.Owner == session && slices.Contains(rightsIn(id, o.Class, o.Fields), right(kind, to))
	})
}

// seesSpy reports whether a session must see a spy in the end. covered says that it would if nothing were hidden or
// watched. The answer is open below a spy that is gone, since that may have been hidden.
func (t truth) seesSpy(session do.Channel, id do.ID, covered bool) (sees, open bool) {
	if !covered && !t.has(session, "Friends", id) && !t.has(session, "Sight", id) && !t.has(session, "Open", id) {
		return false, false
	}

	for ; slices.Contains(t.w.spies, id); id = t.objects[id].Location.Parent {
		switch o, exists := t.objects[id]; {
		case !exists:
			return false, true
		case o.Owner == session, t.has(session, "Sight", id):
			return true, false
		case hiddenIn(o.Class, o.Fields) && !t.has(session, "Party", partyIn(o.Class, o.Fields)):
			return false, false
		}
	}

	open = !covered && t.lacksAncestor(id)
	return !open, open
}

// lacksAncestor reports whether an object, or one above it, is gone. No watch begins to show what is below that.
func (t truth) lacksAncestor(id do.ID) bool {
	for range len(t.objects) + 1 {
		o, exists := t.objects[id]
		if !exists {
			return !id.IsZero() && !id.IsWellKnown()
		}
		id = o.Location.Parent
	}
	return false
}

// shownValue returns the value of a field that an actor must have in the end, or nil.
func (t truth) shownValue(a *actor, o stateserver.Scanned, f *do.Field) []byte {
	if a.player == nil || !f.Keywords.Has(fields.Watched) {
		return valueOf(o.Fields, f)
	}

	switch session := do.Session(a.player.conn.session); {
	case t.has(session, "Open", o.ID), o.Owner == session && f.Keywords.Has(fields.OwnRecv):
		return valueOf(o.Fields, f)
	case f.Keywords.Has(fields.Required):
		return f.Initial()
	}
	return nil
}
