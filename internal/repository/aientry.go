package repository

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// takeEntry applies an entry. mark notes the reason why the object is here.
func (a *AI) takeEntry(e *wire.Entry, as fields.Relation, mark func(o *object)) *object {
	if o := a.objects[e.DO]; o != nil && e.Version.Compare(o.version) < 0 {
		// The entry is old: it only shows why the object is here.
		mark(o)
		o.reindexZone()
		return o
	}
	o, err := a.enter(entry{
		id: e.DO, class: e.Class, at: e.Location, ai: e.AI, owner: e.Owner, version: e.Version, serial: e.Serial,
		fields: e.Fields, as: as,
	}, mark)
	if err != nil {
		if a.schema.ByNumber(e.Class) == nil {
			a.schemas.requestNewer()
		}
		a.report(err)
		return nil
	}
	a.transactions.entered(o)
	if o.visible && a.view.watched[o.confirmedLocation()] == nil {
		o.visible = false // it has moved out of view unnoticed
		o.endIfUnreferenced()
	}
	return o
}

func (a *AI) receiveEnterAI(e *wire.Entry) {
	if o := a.reloads.brought(e); o != nil {
		a.mistakes.reportOverlooked(o)
	}
}

func (a *AI) receiveEnterOwner(e *wire.Entry) {
	a.takeEntry(e, fields.Owns, func(o *object) {
		o.owned = true
		o.owner = a.channel
	})
}

func (a *AI) receiveChangingAI(b *wire.ChangingAI) {
	o := a.objects[b.DO]
	if o == nil || b.Old != a.channel || b.New == a.channel {
		return
	}
	o.runs, o.ranBefore, o.ai = false, true, b.New
	o.renew(b.Version)
	o.endIfUnreferenced()
}

func (a *AI) receiveChangingOwner(b *wire.ChangingOwner) {
	o := a.objects[b.DO]
	if o == nil {
		return
	}
	o.owner = b.New
	o.owned = b.New == a.channel
	o.renew(b.Version)
	o.endIfUnreferenced()
}

// receiveOwnerAway runs OnOwnerAway or OnOwnerBack.
func (a *AI) receiveOwnerAway(b *wire.OwnerAway) {
	o := a.objects[b.DO]
	if o == nil || !o.runs || o.behaviour == nil || !o.behaviour.HearsOwner(b.Away) {
		return
	}
	what := "OnOwnerBack"
	if b.Away {
		what = "OnOwnerAway"
	}
	a.spawn(&activity{what: what, o: o, task: func(ctx context.Context) error { return o.behaviour.Owner(ctx, o.inst, b.Away) }})
}

// renew raises the version by a message that the location was not sent.
func (o *object) renew(v do.Version) {
	if v.Compare(o.version) <= 0 {
		return
	}
	o.version = v
	o.updateTarget()
}

func (a *AI) receiveDeleted(from do.Channel, b *wire.Deleted) {
	a.view.closeBelow(b.DO)
	o := a.objects[b.DO]
	if o == nil || !b.Version.IsZero() && b.Version.Inc < o.version.Inc {
		return
	}
	if from.Kind == do.KindObject && (o.runs || o.owned) {
		a.restorer.need = true // its parent was lost with another State, whose end may be known since long
	}
	if b.Unloaded {
		o.end(Disable)
		return
	}
	o.end(Delete)
}
