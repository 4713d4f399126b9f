package aicore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// HoldZones wakes some zones.
func (l *clusterLink) HoldZones(parent do.ID, zones []do.Zone) {
	l.send(do.ObjectChannel(parent), &wire.HoldZones{Parent: parent, Zones: zones})
}

// hold holds those of some zones that an interest shows, and has all holds repeated.
func (v *zoneView) hold(parent do.ID, zones []do.Zone) {
	if v.s.ClusterSchema == nil || v.s.ClusterSchema.Traits().Paged == 0 {
		return
	}
	zones = slices.DeleteFunc(slices.Clone(zones), func(z do.Zone) bool {
		return !v.sees(do.Location{Parent: parent, Zone: z})
	})
	if len(zones) > 0 {
		v.s.Zones.holdFor(parent, zones, wire.ForInterest)
	}
	if v.holds {
		return
	}
	v.holds = true
	v.s.Timers.After(time.Duration(wire.HoldEvery), func() {
		v.holds = false
		for w := range v.watches.All {
			v.hold(w.Parent, w.Zones)
		}
	})
}

// createRow adds the row of a new persistent object to the running handler, if only the database can tell whether it
// may have one: its id was given, or it has a unique value. Otherwise the State writes it in passing.
func (cs *creations) createRow(id do.ID, class *do.Class, p Place) error {
	s := cs.s
	if !class.Traits().Persistent {
		return nil
	}
	if err := s.NotInTick("create persistent objects"); err != nil {
		return err
	}
	if parent := s.Objects[p.At.Parent]; persist.ComesWithZone(class) && parent != nil &&
		!parent.ID.IsWellKnown() && !parent.Class.Traits().Persistent {
		return fmt.Errorf("%w: a persistent %s needs a parent that is persistent or well-known, and that is a %s",
			repository.ErrDenied, class, parent.Class)
	}
	unique := slices.ContainsFunc(class.Fields(), func(f *do.Field) bool { return f.Keywords.Has(fields.Unique) })
	if p.ID.IsZero() && !unique || s.Inserts(id) {
		return nil
	}
	return s.InsertRow(id, class, fields.EmptyMap(), nil)
}

// deepestPlace is through how many stored ancestors an object is looked for.
const deepestPlace = 64

// wakePlaceOf returns the stored location of an object that is not in memory, once its parent is: the ship in a cell
// that sleeps. It is zero if there is none, or if an ancestor is gone or is not loaded with its zone.
func (s *State) wakePlaceOf(ctx context.Context, id do.ID) (do.Location, error) {
	var chain []do.Location // of the object and of its ancestors, up to one that is in memory
	for {
		b, err := s.Request(ctx, "find the place of "+id.String(), do.ObjectChannel(id),
			func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: id} })
		all, ok := b.(*wire.GetAllResp)
		if errors.Is(err, wire.CodeNoObject) {
			return do.Location{}, nil
		} else if !ok {
			return do.Location{}, err
		}
		e, class := &all.Entry, s.ClusterSchema.ByNumber(all.Entry.Class)
		if e.Version.Inc != 0 && len(chain) > 0 {
			break
		}
		if e.Version.Inc != 0 || e.Location.IsZero() || class == nil ||
			(len(chain) > 0 && !persist.ComesWithZone(class)) || len(chain) == deepestPlace {
			return do.Location{}, nil
		}
		chain, id = append(chain, e.Location), e.Location.Parent
	}
	for i, began := len(chain)-1, s.Now(); i > 0; i-- {
		if err := s.wakeChild(ctx, chain[i], chain[i-1].Parent, began); err != nil {
			return do.Location{}, err
		}
	}
	return chain[0], nil
}

// wakeChild wakes a zone, and waits until one of its objects is in memory. It gives up wakePatience after began.
func (s *State) wakeChild(ctx context.Context, at do.Location, child do.ID, began int64) error {
	for {
		s.HoldZones(at.Parent, []do.Zone{at.Zone})
		b, err := s.Request(ctx, "wake "+at.String(), do.ObjectChannel(child),
			func(c uint32) wire.Body { return &wire.GetActivated{Context: c, DO: child} })
		switch is, _ := b.(*wire.Activated); {
		case is != nil && is.Active:
			return nil
		case err == nil && s.Now()-began > int64(wakePatience):
			err = fmt.Errorf("zone %s: %w", at, &wire.Error{Code: wire.CodeAsleep})
		case err == nil:
			err = s.Sleep(ctx, 5*time.Millisecond+time.Duration(s.Now()-began)/4)
		}
		if err != nil {
			return err
		}
	}
}

// unstored has, by shard, how many writes have created or deleted persistent objects, and how many of these the
// database is known to have.
type unstored map[do.Partition]*unstoredWrites

type unstoredWrites struct {
	via          do.ID // an object of the shard
	made, stored uint64
}

// note counts the ops of a write.
func (u unstored) note(s *State, w *Write) {
	for i := range w.Ops {
		if p := &w.Ops[i]; p.CreatesOrErases() {
			shard := s.Shards.Of(p.Object.ID)
			if u[shard] == nil {
				u[shard] = &unstoredWrites{via: p.Object.ID}
			}
			u[shard].made++
		}
	}
}

// AwaitRows is AwaitRowWrites, and also waits until the database has the persistent objects that this process has
// created or deleted.
func (s *State) AwaitRows(ctx context.Context, what string, r Reading) error {
	if err := s.AwaitRowWrites(ctx, what, r); err != nil || r.Class != nil && !r.Class.Traits().Persistent {
		return err
	}
	return s.awaitStored(ctx, what, r.ID, r.Class != nil)
}

// awaitStored is the second half of AwaitRows, for one persistent object or for all.
func (s *State) awaitStored(ctx context.Context, what string, id do.ID, all bool) (err error) {
	h, noHandler := s.CurrentHandler()
	if noHandler != nil { // the request says that it cannot wait
		return nil
	}

	for _, shard := range slices.Sorted(maps.Keys(s.unstored)) {
		u, ask := s.unstored[shard], wire.AwaitRows{DO: id}
		if u.stored == u.made || !all && s.Shards.Of(id) != s.Shards.Of(u.via) {
			continue
		}
		if all {
			ask.DO, ask.All = u.via, true
		}
		made := u.made
		h.Query(func() {
			err = s.ask(ctx, what, do.ObjectChannel(ask.DO), func(c uint32) wire.Body { ask.Context = c; return &ask })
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
