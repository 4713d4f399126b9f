package aicore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// HoldZones implements the port.
func (a *AI) HoldZones(parent do.ID, zones []do.Zone) {
	a.send(do.ObjectChannel(parent), &wire.HoldZones{Parent: parent, Zones: zones})
}

// hold holds those of some zones that an interest shows, and has all holds repeated.
func (v *zoneView) hold(parent do.ID, zones []do.Zone) {
	if v.a.ClusterSchema == nil || v.a.ClusterSchema.Traits().Paged == 0 {
		return
	}
	zones = slices.DeleteFunc(slices.Clone(zones), func(z do.Zone) bool { return !v.sees(do.Location{Parent: parent, Zone: z}) })
	if len(zones) > 0 {
		v.a.HoldZones(parent, zones)
	}
	if v.holds {
		return
	}
	v.holds = true
	v.a.Timers.After(time.Duration(wire.HoldEvery), func() {
		v.holds = false
		for _, w := range v.watches {
			v.hold(w.Parent, w.Zones)
		}
	})
}

// receiveZoneState runs the hooks of a zone. If one fails, the zone goes on without what it did.
func (a *AI) receiveZoneState(b *wire.ZoneState) {
	a.ZoneChanged(b, func() {
		a.send(do.ObjectChannel(b.DO), &wire.Bundle{DO: b.DO, Ops: []wire.Op{{Kind: wire.OpZone, DO: b.DO, Had: b.Turn, Class: wire.AnyClass}}})
	})
}

// createRow adds the row of a new persistent object to the running handler, if only the database can tell whether it may have one: its id
// was given, or it has a unique value. Otherwise the State writes it in passing.
func (cs *creations) createRow(id do.ID, class *do.Class, p Place) error {
	a := cs.a
	if !class.Traits().Persistent {
		return nil
	}
	if err := a.NotInTick("create persistent objects"); err != nil {
		return err
	}
	if parent := a.Objects[p.At.Parent]; class.ComesWithZone() && parent != nil && !parent.ID.IsWellKnown() && !parent.Class.Traits().Persistent {
		return fmt.Errorf("%w: a persistent %s needs a parent that is persistent or well-known, and that is a %s", repository.ErrDenied, class, parent.Class)
	}
	unique := slices.ContainsFunc(class.Fields(), func(f *do.Field) bool { return f.Keywords.Has(fields.Unique) })
	if p.ID.IsZero() && !unique || a.Inserts(id) {
		return nil
	}
	return a.InsertRow(id, class, fields.EmptyMap(), nil)
}

// unstored has, by shard, how many writes have created or deleted persistent objects, and how many of these the database is known to have.
type unstored map[do.Partition]*unstoredWrites

type unstoredWrites struct {
	via          do.ID // an object of the shard
	made, stored uint64
}

// note counts the ops of a write.
func (u unstored) note(a *AI, w *repository.Write) {
	for i := range w.Ops {
		if p := &w.Ops[i]; p.CreatesOrErases() {
			shard := a.Shards.Of(p.Object.ID)
			if u[shard] == nil {
				u[shard] = &unstoredWrites{via: p.Object.ID}
			}
			u[shard].made++
		}
	}
}

// AwaitRows is that of the State. It also waits until the database has the persistent objects that this process has created or deleted.
func (a *AI) AwaitRows(ctx context.Context, what string, r repository.Reading) (err error) {
	h, noHandler := a.Scheduler.Handler()
	if err = a.State.AwaitRows(ctx, what, r); err != nil || noHandler != nil || r.Class != nil && !r.Class.Traits().Persistent {
		return err
	}
	for _, shard := range slices.Sorted(maps.Keys(a.unstored)) {
		u, ask := a.unstored[shard], wire.AwaitRows{DO: r.ID}
		if u.stored == u.made || r.Class == nil && a.Shards.Of(r.ID) != a.Shards.Of(u.via) {
			continue
		}
		if r.Class != nil {
			ask.DO, ask.All = u.via, true
		}
		made := u.made
		h.Query(func() {
			err = a.ask(ctx, what, do.ObjectChannel(ask.DO), func(c uint32) wire.Body { ask.Context = c; return &ask })
		})
		if err != nil {
			return err
		}
		if ask.All {
			u.stored = max(u.stored, made)
		}
	}
	return nil
}
