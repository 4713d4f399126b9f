package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// withZones adds to the expectations of a write in which zones this AI sees all children of their objects.
func (v *zoneView) withZones(expected []wire.Expected) []wire.Expected {
	for i := range expected {
		e := &expected[i]
		if !e.Children || v.watchedBelow[e.DO] == 0 {
			continue
		}

		for w := range v.watchesBelow[e.DO].All {
			if !w.takes && w.Completed && w.Err == nil {
				e.Zones = append(e.Zones, w.Zones...)
			}
		}
		slices.Sort(e.Zones)
		e.Zones = slices.Compact(e.Zones)
	}
	return expected
}

// takePresentValues applies the values with which a State has refused an expectation, so that the handler's next run
// has them. No update brings those of an object that this AI ran earlier and now only sees.
func (a *AI) takePresentValues(b *wire.Failed) {
	o := a.Objects[b.DO]
	if o == nil || b.Version.Inc != o.Version.Inc || b.Version.Compare(o.Version) < 0 {
		return
	}
	o.EachValue(b.Fields, func(f *do.Field, value []byte) { o.ApplyRemote(f, value, repository.Snapshot) })
}
