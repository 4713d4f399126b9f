package stateserver

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Instances with OnRunHere also pass between living processes, until their loads are about even. The State asks a
// process to release an instance, and orders the pass when that has happened.
//
// A move never leaves the heir with more load than the seat that it relieves, so moves come to an end. Loads also
// change by themselves, and so an instance is kept from going back to a process that it has left.
//
// A process whose stop is held up by a handler releases its instances in the same way, whatever the loads are.

const (
	// unevenTime is how long a seat has too much load before it is relieved. Processes often start or stop together.
	unevenTime = int64(2 * time.Second)
	// releaseTime is how long a process may take to release an instance.
	releaseTime = int64(12 * time.Second)
	// retryTime is the pause after a survey that has found nothing to move, and before an instance is asked for again.
	retryTime = int64(30 * time.Second)
	// noReturnTime is how long an instance stays away from a process that it has left.
	noReturnTime = int64(time.Hour)
	// maxReleases is how many instances a process that stays is asked to release at a time.
	maxReleases = 64
)

// evening is what a seat has for that.
type evening struct {
	unevenSince int64              // 0: it has not too much load
	idleUntil   int64              // the last survey has found nothing to move
	idleAmong   int64              // the first report of the pool's newest process at that time
	releases    map[do.ID]*release // those of the last retryTime that were not answered, by instance
	left        map[do.ID]int64    // when instances have left it
}

// release is an instance that its process was asked to give up.
type release struct {
	*instance
	heir *roleState
	at   int64
}

// farApart reports whether one load is more than a quarter above another.
func farApart(high, low uint64) bool { return high > low+max(1, low/4) }

// evenOut is called with each report of a seat, and surveys that if it should give up instances.
func (rs *roles) evenOut(x *roleState, out *wire.Outbox) {
	e, now := &x.seat.evening, rs.state.now
	maps.DeleteFunc(e.releases, func(_ do.ID, r *release) bool { return now-r.at >= retryTime })
	maps.DeleteFunc(e.left, func(_ do.ID, at int64) bool { return now-at >= noReturnTime })

	heirs := rs.heirsOf(x)
	isLighter := func(y *roleState) bool { return farApart(uint64(x.seat.load.Objects), uint64(y.seat.load.Objects)) }
	uneven := x.seat.classes.Unknown || (x.seat.classes.Movable && slices.ContainsFunc(heirs, isLighter))
	switch {
	case !uneven:
		e.unevenSince = 0
	case e.unevenSince == 0:
		e.unevenSince = now
	case now-e.unevenSince >= unevenTime && (now >= e.idleUntil || newest(heirs) > e.idleAmong):
		rs.beginSurvey(x, out)
	}
}

// evacuate surveys the seat of a process that is leaving, and still waits for handlers. Otherwise the players of all
// its instances would wait for those, too.
func (rs *roles) evacuate(ai do.Channel, out *wire.Outbox) {
	if x := rs.all[ai]; x != nil && len(x.seat.classes.Hooked) > 0 {
		rs.findHeirs(x, out)
	}
}

// newest returns when the last of some seats has begun to report.
func newest(seats []*roleState) (since int64) {
	for _, x := range seats {
		since = max(since, x.seat.since)
	}
	return since
}

// plannedLoads returns the loads that the seats will have after the releases that are under way.
func (rs *roles) plannedLoads(seats []*roleState) map[*roleState]uint64 {
	loads := make(map[*roleState]uint64)
	for _, x := range seats {
		loads[x] = uint64(x.seat.load.Objects)
	}

	for _, x := range seats {
		for _, r := range x.seat.releases {
			if rs.state.now-r.at < releaseTime {
				loads[x] -= min(loads[x], uint64(r.objects))
				loads[r.heir] += uint64(r.objects)
			}
		}
	}
	return loads
}

// relieve asks the process of a seat to release the instances that are better off elsewhere.
func (rs *roles) relieve(x *roleState, instances []*instance, out *wire.Outbox) {
	e, now, seats := &x.seat.evening, rs.state.now, rs.heirsOf(x)
	leaves := rs.state.isLeaving(x.ai)
	if !leaves && !slices.Contains(seats, x) {
		return
	}
	if e.releases == nil {
		e.releases, e.left = make(map[do.ID]*release), make(map[do.ID]int64)
	}

	loads, asked := rs.plannedLoads(seats), 0
	for _, in := range largestFirst(instances) {
		if (asked == maxReleases && !leaves) || e.releases[in.id()] != nil {
			continue
		}
		heir := rs.betterSeat(x, in, seats, loads)
		if heir == nil {
			continue
		}

		loads[x] -= min(loads[x], uint64(in.objects))
		loads[heir] += uint64(in.objects)
		e.releases[in.id()] = &release{instance: in, heir: heir, at: now}
		out.SendTo(x.ai, rs.state.self, &wire.ReleaseTrees{Tops: in.rootIDs()})
		asked++
	}

	e.unevenSince = 0
	if asked == 0 && len(e.releases) == 0 {
		e.idleUntil, e.idleAmong = now+retryTime, newest(seats)
	}
}

// betterSeat returns the seat to which an instance of x should move, or nil.
func (rs *roles) betterSeat(x *roleState, in *instance, seats []*roleState, loads map[*roleState]uint64) *roleState {
	stranded := !x.seat.knowsRootsOf(in) // so nothing of it runs, and the move disturbs nobody
	if in.objects == 0 || (!stranded && !x.seat.hasHookFor(in)) {
		return nil
	}

	var best *roleState
	var total uint64
	leaves := rs.state.isLeaving(x.ai)
	eligible := rs.knowing(seats, in.classes)
	for _, y := range eligible {
		total += loads[y]
		_, wasThere := y.seat.left[in.id()]
		canRun := y.seat.tells && y.seat.knowsRootsOf(in) && (stranded || y.seat.hasHookFor(in))
		suits := y != x && (!wasThere || leaves) && canRun
		if suits && (best == nil || loads[y] < loads[best]) {
			best = y
		}
	}
	if best == nil || stranded || leaves {
		return best
	}

	// A seat that is not above the average leaves the light ones to the others, or it would have to be filled up again.
	aboveAverage := loads[x]*uint64(len(eligible)) > total
	if !aboveAverage || !farApart(loads[x], loads[best]) || loads[x] < loads[best]+2*uint64(in.objects) {
		return nil
	}
	return best
}

func (st *seat) hasHookFor(in *instance) bool {
	return slices.ContainsFunc(in.roots, func(t *wire.Tree) bool {
		return slices.Contains(st.classes.Hooked, t.Classes[0])
	})
}

func (st *seat) knowsRootsOf(in *instance) bool {
	return !slices.ContainsFunc(in.roots, func(t *wire.Tree) bool { return st.sizeOf(t.Classes[0]) == 0 })
}

// released passes on an instance that its process has stopped running. If the heir has ended meanwhile, that process
// goes on with it after a while.
func (rs *roles) released(from do.Channel, b *wire.ReleaseTrees, out *wire.Outbox) {
	x := rs.all[from]
	if x == nil || len(b.Tops) == 0 {
		return
	}
	r := x.seat.releases[b.Tops[0]]
	if r == nil || !rs.reports(r.heir) || r.heir.seat.since > r.at {
		return
	}

	delete(x.seat.releases, r.id())
	x.seat.left[r.id()] = rs.state.now
	x.seat.remove(r.instance)
	r.heir.seat.add(r.instance)
	pass := &wire.PassTrees{AI: x.ai, Heir: r.heir.ai, Tops: b.Tops, Pass: rs.state.newContext(), States: b.States}
	rs.tellAll(pass, out)
}
