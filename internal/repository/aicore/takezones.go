package aicore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// An AI takes a zone by listening to it like any interest, and claiming each object whose entry names another AI. The objects are not
// shown: they enter when their State has made this their AI. Only an arrival causes a claim, so two AIs that take the same zone do not
// pass its objects back and forth.

// TakeZones opens an interest that makes this the AI of all objects that are in some zones, or come there. It is complete when those
// that were there have entered.
func (a *AI) TakeZones(parent do.ID, zones ...do.Zone) (*Watch, error) {
	return a.watch(parent, zones, true)
}

// claim claims the object of an entry that has arrived in a taken zone, or that was there when the zone was taken.
func (v *zoneView) claim(e *wire.Entry, arrived bool) {
	x := v.watched[e.Location]
	if x == nil || x.takers == 0 || e.AI == v.a.channel || !arrived && x.taken {
		return
	}
	var claim wire.Body = &wire.ClaimObject{DO: e.DO, AI: v.a.channel, At: e.Location}
	if !v.a.Shards.Known(e.DO) { // an older daemon cannot decode that, and takes the object wherever it is by now
		claim = &wire.SetAI{DO: e.DO, AI: v.a.channel}
	}
	v.a.send(do.ObjectChannel(e.DO), claim)
	if p := x.opening; p != nil && (!p.last || p.listed[e.DO]) { // later arrivals must not keep it open for ever
		p.claims[e.DO] = true
	}
}

// claimed is called when an object has come to this AI, or a claim of it was refused.
func (v *zoneView) claimed(id do.ID) {
	awaited := false
	for _, p := range v.openings {
		awaited = awaited || p.claims[id]
		delete(p.claims, id)
	}
	if awaited {
		v.checkOpenings()
	}
}
