package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// An AI loads a stored object such as a clan when it needs one, and then says at intervals that it still does. That
// counts as a player in the object. So the object is unloaded like any root of autoDeletes, once no process has asked
// for it and no player has been in it for a while.

const (
	// keptFor is how long one request counts as a player.
	keptFor = 2*persist.KeepEvery + wire.HoldEvery
	// unloadAfter takes the place of autodelete= in a class without that word.
	unloadAfter = 10 * time.Second
)

// keep handles an AI's request to keep an object in memory.
func (ad *autoDeletes) keep(id do.ID) {
	if ad.objects[id] == nil {
		ad.keptEarly.add(id, struct{}{}, ad.now)
		return
	}

	r := ad.roots[id]
	if r == nil {
		r = ad.watchOnDemand(id)
		if r == nil {
			return
		}
		ad.note(id)
	}
	r.keptUntil = ad.now + keptFor
}

// keepIfAsked is called for a new object. A request to keep it can overtake a creation that involves several States.
func (ad *autoDeletes) keepIfAsked(id do.ID) {
	if ad.keptEarly.has(id, ad.now) {
		ad.keptEarly.drop(id)
		ad.keep(id)
	}
}

// watchOnDemand makes an object a root, unless something else decides when it is unloaded. It returns nil then.
func (ad *autoDeletes) watchOnDemand(id do.ID) *root {
	o := ad.objects[id]
	if o == nil || !o.isOnNoMap() || id.IsWellKnown() || persist.ComesWithLogin(o.class.Class) {
		return nil
	}

	ad.watch(id, unloadAfter, nil)
	r := ad.roots[id]
	r.onDemand = true
	return r
}

// isKept reports whether a root has to stay, although there may be no player in it. A root on demand may have been
// given a parent, or have lost its row.
func (ad *autoDeletes) isKept(r *root) bool {
	o := ad.objects[r.id]
	return r.keptUntil > ad.now || (r.onDemand && o != nil && !o.isOnNoMap())
}

// isOnNoMap reports whether the object is stored, and has no parent.
func (o *object) isOnNoMap() bool { return o.row() != nil && o.location().IsZero() }

// onDemandMark returns the message by which an image says that its object is a root on demand. Any Tick does, unless
// the class has autodelete.
func onDemandMark() wire.Message {
	return wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, Body: &wire.Tick{}}
}

// isOnDemand reports whether an image is that of a root on demand.
func isOnDemand(img *wire.Image, schema *do.Schema) bool {
	isTick := func(m wire.Message) bool { return m.Body.Type() == new(wire.Tick).Type() }
	if img.Is&(wire.ImageAlive|wire.ImageAsleep) == 0 || !slices.ContainsFunc(img.Open, isTick) {
		return false
	}

	class := schema.ByNumber(img.Entry.Class)
	return class != nil && class.Traits().AutoDelete == 0
}

// markOnDemand has an object that waits for its AI come back as a root on demand. It ignores any other.
func (re *restorer) markOnDemand(id do.ID) {
	if img := re.pending[id]; img != nil {
		img.Open = []wire.Message{onDemandMark()}
	}
}
