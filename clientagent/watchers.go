package clientagent

import (
	"context"
	"iter"
	"maps"

	"github.com/otpd/otpd/do"
)

// CountWatchers adds to counts how many sessions of this agent have each zone open. Errors are those of Inspect.
func (a *Agent) CountWatchers(ctx context.Context, counts map[do.Location]int) (err error) {
	const atOnce = 512 // between two Steps
	var next func() (*place, bool)
	stop := func() {}
	for more := true; more && err == nil; {
		err = a.Inspect(ctx, func(s *State) {
			if next == nil {
				next, stop = iter.Pull(maps.Values(s.views.places))
			}
			for range atOnce {
				var p *place
				if p, more = next(); !more {
					break
				}
				counts[p.loc] += len(p.watches)
			}
		})
	}
	stop()
	return err
}
