package ai

import (
	"cmp"
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/tending"
	"github.com/otpd/otpd/wire"
)

// StoredZone describes a zone of a paged parent that has something in the database.
type StoredZone struct {
	Zone do.Zone
	// Things is the number of persistent objects that are loaded with the zone, at any depth.
	Things int
	// Generated says that OnZoneGenerate has run. It is false for a zone that has only got things from elsewhere.
	Generated bool
	// Changed says that the zone's things differ from what OnZoneGenerate has created, or that this is not known. It is
	// also true if that method has changed anything stored outside of the zone.
	Changed bool
	// Awake says that the zone is not asleep.
	Awake bool
}

// StoredZones lists the zones of a paged parent that have been generated or have things, in ascending order. It reads
// all their rows, and wakes none. The parent has to be in memory, but any process may run it. It is a save point.
//
// A player may change a zone right after it was listed. To remove only unchanged ones, use [Repository.PruneZones].
func (r *Repository) StoredZones(ctx context.Context, parent do.ID) ([]StoredZone, error) {
	m, err := r.core.Tending(ctx, "list the zones", parent)
	if err != nil {
		return nil, err
	}

	var list []StoredZone
	err = m.EachPage(func(zones []do.Zone) error {
		page, err := m.Describe(zones)
		for _, z := range page {
			list = append(list, StoredZone{z.Zone, z.Things, z.Generated, z.Changed, z.Phase != wire.ZoneAsleep})
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	slices.SortFunc(list, func(a, b StoredZone) int { return cmp.Compare(a.Zone, b.Zone) })
	return list, nil
}

// ResetZones removes the things in some zones of a paged parent, whoever has made or changed them, and has
// OnZoneGenerate run again at their next wake. It wakes no zone, so OnDelete does not run. It is a save point.
//
// It spares zones that are held, and puts others to sleep first. A thing stays, with all that is in it, if it or
// anything in it belongs to an account.
//
// The result has the zones that were reset, in ascending order. After an error, others may have been reset, too. A zone
// with more than 2,000 things takes several transactions. If it wakes in between, or after an error, it may lack some.
func (r *Repository) ResetZones(ctx context.Context, parent do.ID, zones ...do.Zone) ([]do.Zone, error) {
	m, err := r.core.Tending(ctx, "reset zones", parent)
	if err != nil {
		return nil, err
	}
	return tend(m, zones, tending.Reset)
}

// PruneZones is [Repository.ResetZones] for those of some zones that have not changed since they were generated, or for
// all such zones if none is given. It is safe while people play: a zone is checked and removed in one transaction.
// Zones with more than 10,000 things are spared, and so are those with a thing for which a message is stored.
func (r *Repository) PruneZones(ctx context.Context, parent do.ID, zones ...do.Zone) ([]do.Zone, error) {
	m, err := r.core.Tending(ctx, "prune zones", parent)
	if err != nil {
		return nil, err
	}
	if len(zones) > 0 {
		return tend(m, zones, tending.Prune)
	}

	var pruned []do.Zone
	err = m.EachPage(func(zones []do.Zone) error {
		page, err := tend(m, zones, tending.Prune)
		pruned = append(pruned, page...)
		return err
	})
	slices.Sort(pruned)
	return pruned, err
}

// tend tends some zones, and returns those that were not spared.
func tend(m *tending.Map, zones []do.Zone, mode tending.Mode) (done []do.Zone, err error) {
	outcomes, err := m.Tend(zones, mode, false)
	for _, o := range outcomes {
		if o.Spared == "" {
			done = append(done, o.Zone)
		}
	}
	return done, err
}

// clearOverfull removes the rows in those of some zones that are too full to wake, and reports whether it has.
func (r *Repository) clearOverfull(ctx context.Context, parent do.ID, zones []do.Zone) (bool, error) {
	m, err := r.core.Tending(ctx, "clear zones", parent)
	if err != nil {
		return false, err
	}
	overfull, err := m.Overfull(zones)
	if err != nil {
		return false, err
	}

	cleared, err := tend(m, overfull, tending.Clear)
	return len(cleared) > 0, err
}
