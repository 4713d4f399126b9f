package aicore

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// takeEntry applies an entry. mark notes the reason why the object is here.
func (a *AI) takeEntry(e *wire.Entry, as fields.Relation, mark func(o *repository.Object)) *repository.Object {
	if o := a.Objects[e.DO]; o != nil && e.Version.Compare(o.Version) < 0 {
		// The entry is old: it only shows why the object is here.
		mark(o)
		o.ReindexZone()
		return o
	}
	if o := a.Objects[e.DO]; o != nil && o.Runs && as != fields.Runs && a.schemas.retires(e.Class) {
		as = 0 // the entry lacks the retired fields, which are not unset
	}
	o, err := a.Enter(repository.Entry{
		ID: e.DO, Class: e.Class, At: e.Location, AI: e.AI, Owner: e.Owner, Version: e.Version, Serial: e.Serial,
		Fields: e.Fields, As: as,
	}, mark)
	if err != nil {
		if a.ClusterSchema.ByNumber(e.Class) == nil {
			a.schemas.requestNewer()
		}
		a.Report(err)
		return nil
	}
	a.transactions.entered(o)
	if o.Visible && !a.view.sees(o.ConfirmedLocation()) {
		o.Visible = false // it has moved out of view unnoticed
		o.EndIfUnreferenced()
	}
	return o
}

func (a *AI) receiveEnterAI(e *wire.Entry) {
	if o := a.reloads.brought(e); o != nil {
		a.mistakes.reportOverlooked(o)
	}
	a.view.claimed(e.DO)
}

func (a *AI) receiveEnterOwner(e *wire.Entry) {
	a.takeEntry(e, fields.Owns, func(o *repository.Object) {
		o.Owned = true
		o.Owner = a.channel
	})
}

func (a *AI) receiveChangingAI(b *wire.ChangingAI) {
	o := a.Objects[b.DO]
	if o == nil || b.Old != a.channel || b.New == a.channel {
		return
	}
	o.Runs, o.RanBefore, o.AI = false, true, b.New
	o.Renew(b.Version)
	o.EndIfUnreferenced()
}

func (a *AI) receiveChangingOwner(b *wire.ChangingOwner) {
	o := a.Objects[b.DO]
	if o == nil {
		return
	}
	o.Owner = b.New
	o.Owned = b.New == a.channel
	o.Renew(b.Version)
	o.EndIfUnreferenced()
}

// receiveOwnerAway runs OnOwnerAway or OnOwnerBack.
func (a *AI) receiveOwnerAway(b *wire.OwnerAway) {
	o := a.Objects[b.DO]
	if o == nil || !o.Runs || o.Behaviour == nil || !o.Behaviour.HearsOwner(b.Away) {
		return
	}
	what := "OnOwnerBack"
	if b.Away {
		what = "OnOwnerAway"
	}
	a.Spawn(&repository.Activity{What: what, Object: o, Task: func(ctx context.Context) error { return o.Behaviour.Owner(ctx, o.Instance, b.Away) }})
}

func (a *AI) receiveDeleted(from do.Channel, b *wire.Deleted) {
	a.view.closeBelow(b.DO)
	o := a.Objects[b.DO]
	if o != nil && !b.Version.IsZero() && b.Version.Inc < o.Version.Inc {
		return
	}
	if a.HideBelow(b.DO); o == nil {
		return
	}
	if from.Kind == do.KindObject {
		a.lose(o) // its parent was lost with another State, whose end may be known since long
	}
	if b.Unloaded {
		o.End(repository.Disable)
		return
	}
	o.End(repository.Delete)
}
