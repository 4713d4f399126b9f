package courier

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

const (
	// wakeEvery spreads the zones that messages wake, because each then stays in memory for the time of paged=.
	wakeEvery = 5 * time.Millisecond
	// wakePatience is how long a visit waits for a zone.
	wakePatience = 5 * time.Second
	// slowWake is after how much of that it lets another visit start.
	slowWake = 100 * time.Millisecond
)

// whereabouts says how the messages of a target can be delivered now.
type whereabouts uint8

const (
	outOfReach whereabouts = iota // not by this process
	inProcess                     // it runs the target
	inRow                         // the target is not in memory, or has no AI
	nowhere                       // there is no such object
	asleep                        // its zone has not woken
	noRoot                        // the root of its map does not exist, or it is such a root
)

// place is the result of the search for a target.
type place struct {
	whereabouts
	object *aicore.Object // with inProcess
	row    *wire.DBObject // with inRow
	active bool           // with inRow: the object is in memory all the same
	only   string         // with active: another process runs it, and has invited this one for that claim
	root   do.ID          // with noRoot
}

// locate finds the target, and wakes its zone. If it is another process's, it tells that one.
func (v *visit) locate(ctx context.Context) (place, error) {
	at, found, err := v.locateActive(ctx)
	if found || err != nil {
		return at, err
	}

	row, err := v.c.load(ctx, v.target)
	switch {
	case errors.Is(err, wire.CodeNoObject) && v.target.IsWellKnown(): // its process has not created it yet
		return place{whereabouts: noRoot, root: v.target}, nil
	case errors.Is(err, wire.CodeNoObject):
		return place{whereabouts: nowhere}, nil
	case err != nil:
		return place{}, err
	}

	class, stored := v.c.repo.ClusterSchema.ByNumber(row.Class), wire.StoredAt(row.Fields)
	if class != nil && class.Traits().Persistent && v.target.IsWellKnown() && v.c.repo.Restores() {
		return place{whereabouts: noRoot, root: v.target}, nil // Restore is about to load it
	}
	if class == nil || !persist.ComesWithZone(class) || stored.IsZero() {
		return place{whereabouts: inRow, row: row}, nil
	}
	return v.wake(ctx, row, stored)
}

// locateActive is locate for a target that is in memory. found is false if it has to be looked for in the database.
func (v *visit) locateActive(ctx context.Context) (at place, found bool, err error) {
	c := v.c
	if o := c.repo.Objects[v.target]; o.TakesMessages() {
		if c.cfg.PreferRows && !v.inMemory && fitsRow(o) {
			if at, err := v.activeRow(ctx); !hasNoRow(err) {
				return at, true, err
			}
		}
		return place{whereabouts: inProcess, object: o}, true, nil
	}
	if !c.dispatches(v.queue) { // the target has left this process
		c.notify(wire.DueTarget{DO: v.target, Class: v.queue.class})
		return place{}, true, nil
	}

	ai, err := c.repo.AIOf(ctx, v.target)
	switch {
	case errors.Is(err, wire.CodeNoObject):
		return place{}, false, nil
	case err != nil:
		return place{}, true, err
	case ai == c.repo.Channel(): // it has just arrived, or is being deleted
		return place{}, true, errStartAnew
	case ai.IsZero(), v.invited != "":
		at, err = v.activeRow(ctx)
		if hasNoRow(err) {
			return place{}, true, nil
		}
		if !ai.IsZero() {
			at.only = v.invited
		}
		return at, true, err
	}

	if v.forward {
		v.forward = false
		c.notify(wire.DueTarget{DO: v.target, Class: v.queue.class, Found: v.lane != fresh})
	}
	return place{}, true, nil
}

// hasNoRow reports whether activeRow has failed because the object is only in memory.
func hasNoRow(err error) bool { return isAny(err, wire.CodeNoObject, wire.CodeNotDB) }

// fitsRow reports whether a message can be delivered to the row of an object that is in memory. The methods of roots,
// and of objects that come with their zone, rely on more than a row. A set of a latest field would overwrite what the
// transaction does.
func fitsRow(o *aicore.Object) bool {
	if persist.ComesWithZone(o.Class) || o.ID.IsWellKnown() {
		return false
	}

	stored := false
	for _, f := range o.Class.Fields() {
		if f.Keywords.Has(fields.DB|fields.Latest) && !f.Keywords.Has(fields.Position) {
			return false
		}
		stored = stored || f.Keywords.Has(fields.DB)
	}
	return stored
}

// activeRow reads the row of a target that is in memory, once the database has all its changes.
func (v *visit) activeRow(ctx context.Context) (place, error) {
	err := v.c.ask(ctx, do.ObjectChannel(v.target), func(context uint32) wire.Body {
		return &wire.Bundle{Context: context, DO: v.target, Durable: true}
	})
	if err != nil {
		return place{}, err
	}

	row, err := v.c.load(ctx, v.target)
	if err != nil {
		return place{}, err
	}
	return place{whereabouts: inRow, row: row, active: true}, nil
}

// wake brings a target into memory by waking the zone in which its row is stored.
func (v *visit) wake(ctx context.Context, row *wire.DBObject, stored do.Location) (place, error) {
	c := v.c
	chain, top, err := v.placesAbove(ctx, stored)
	switch {
	case err != nil:
		return place{}, err
	case top == noRoot:
		return place{whereabouts: noRoot, root: chain[len(chain)-1].Parent}, nil
	case top == inRow:
		return place{whereabouts: inRow, row: row}, nil
	}

	c.nextWake = max(c.nextWake+int64(wakeEvery), c.repo.Now())
	if wait := time.Duration(c.nextWake - c.repo.Now()); wait > 0 {
		if err := c.repo.Sleep(ctx, wait); err != nil {
			return place{}, err
		}
	}

	v.forward = true
	for began := c.repo.Now(); c.repo.Now()-began < int64(wakePatience); {
		for _, at := range chain {
			c.repo.HoldZones(at.Parent, []do.Zone{at.Zone})
		}
		if err := c.repo.Sleep(ctx, 5*time.Millisecond+time.Duration(c.repo.Now()-began)/4); err != nil {
			return place{}, err
		}
		if at, found, err := v.locateActive(ctx); found || err != nil {
			return at, err
		}
		if c.repo.Now()-began > int64(slowWake) {
			v.makeRoom()
		}
	}
	return place{whereabouts: asleep}, nil
}

// placesAbove returns the locations of a stored object and of its ancestors, up to one whose parent is in memory. top
// is asleep then. It is inRow if no zone brings the object, as with a thing in the bag of an offline player, and
// noRoot if the root of its map is missing.
func (v *visit) placesAbove(ctx context.Context, at do.Location) (chain []do.Location, top whereabouts, err error) {
	const deepest = 64

	c := v.c
	for len(chain) < deepest {
		chain = append(chain, at)
		parent, err := askFor[*wire.GetAllResp](ctx, c, do.ObjectChannel(at.Parent), func(context uint32) wire.Body {
			return &wire.GetAll{Context: context, DO: at.Parent}
		})
		switch {
		case err == nil && parent.Entry.Version.Inc != 0:
			return chain, asleep, nil
		case err != nil && !errors.Is(err, wire.CodeNoObject):
			return nil, outOfReach, err
		case at.Parent.IsWellKnown():
			return chain, noRoot, nil
		case err != nil:
			return nil, inRow, nil
		}

		class := c.repo.ClusterSchema.ByNumber(parent.Entry.Class)
		at = parent.Entry.Location
		if class == nil || !persist.ComesWithZone(class) || at.IsZero() {
			break
		}
	}
	return nil, inRow, nil
}

// loadsTarget is called when a method has failed with err. It reports whether that ran on a row, and the target is in
// memory now. Somebody may have loaded it meanwhile. And if the method needs more than the row of an object that is on
// no map, such as a clan, nothing else might ever load that.
func (v *visit) loadsTarget(ctx context.Context, b *batch, err error) bool {
	if b.at.whereabouts != inRow || b.at.active {
		return false
	}
	if v.c.repo.Objects[v.target].TakesMessages() {
		v.inMemory = true
		return true
	}

	onNoMap := persist.ComesWithZone(b.class) && wire.StoredAt(b.at.row.Fields).IsZero()
	if !errors.Is(err, aicore.ErrNeedsObject) || !onNoMap || v.target.IsWellKnown() {
		return false
	}
	_, err = v.c.repo.Open(ctx, v.target, b.class.Name())
	return err == nil || errors.Is(err, aicore.ErrElsewhere)
}
