package stateserver

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/knowledge"
	"github.com/otpd/otpd/wire"
)

// A pool is a set of roles, its seats, whose processes report their load. The State that has the roles chooses a seat
// for each instance: the least loaded of those that know its classes. heirs.go does that again when a process ends.

const (
	// reportLasts is after how long without a report a process counts as stalled.
	reportLasts = int64(3 * time.Second)
	// returnTime is how long a running pool leaves the objects of a saved world to the seats that had them.
	returnTime = int64(10 * time.Second)
	// absentGrace is the grace of a seat that no process has taken in that time.
	absentGrace = int64(time.Minute)
)

// seat is what a role has as a part of a pool. It is not in the log: the next reports tell it to a promoted standby.
type seat struct {
	load    wire.PoolLoad
	classes wire.PoolClasses
	known   knowledge.Classes // the same by name
	tells   bool              // PoolClasses have come. An AI of 0.7.0 can report its load before them
	picked  uint64            // instances that it was given since the last report
	offered uint64            // how often it was named in place of the picked seat since then
	since   int64             // time of the first report
	until   int64             // when the last report is too old; 0: there was none

	survey   *survey // nil: none is under way
	surveyAt int64   // when the next one may begin
	evening

	// Of a seat without a process.
	heirs  map[do.ID]do.Channel // by the tops that it has passed on
	passed bool                 // instances may be on their way to heirs
	empty  bool                 // the last survey has found nothing
}

// add and remove correct the load until the next report.
func (st *seat) add(in *instance) {
	st.load.Objects += in.objects
	st.load.Instances += uint32(len(in.roots))
}

func (st *seat) remove(in *instance) {
	st.load.Objects -= min(st.load.Objects, in.objects)
	st.load.Instances -= min(st.load.Instances, uint32(len(in.roots)))
}

// sizeOf returns how much of a class the seat's process knows.
func (st *seat) sizeOf(class uint32) uint32 {
	if uint64(class) >= uint64(len(st.classes.Sizes)) {
		return 0
	}
	return st.classes.Sizes[class]
}

// samePool reports whether two roles are seats of one pool.
func samePool(a, b do.Channel) bool {
	const shared = len(a.ID) - 2
	return bytes.Equal(a.ID[:shared], b.ID[:shared])
}

// poolOf returns all seats of the pool that a role belongs to, in the order of their channels.
func (rs *roles) poolOf(ai do.Channel) (pool []*roleState) {
	for _, x := range rs.all {
		if samePool(x.ai, ai) {
			pool = append(pool, x)
		}
	}
	slices.SortFunc(pool, func(a, b *roleState) int { return a.ai.Compare(b.ai) })
	return pool
}

// works reports whether a role has a process that is neither loading its objects nor leaving.
func (rs *roles) works(x *roleState) bool {
	return !x.process.IsZero() && rs.state.resting[x.ai] == nil
}

// reports is works for a process that has also reported its load of late.
func (rs *roles) reports(x *roleState) bool { return rs.works(x) && x.seat.until > rs.state.now }

func seatsThat(pool []*roleState, are func(*roleState) bool) []*roleState {
	return slices.DeleteFunc(slices.Clone(pool), func(x *roleState) bool { return !are(x) })
}

// knowing returns those of some seats that lack the least of some classes.
func (rs *roles) knowing(seats []*roleState, classes []uint32) (best []*roleState) {
	needed := make(knowledge.Classes, len(classes))
	for _, number := range classes {
		if k := rs.state.class(number); k != nil {
			needed[k.Name()] = knowledge.Size(k.Class)
		}
	}

	var least uint64
	for _, x := range seats {
		switch lacks := x.seat.known.Lacks(needed); {
		case best == nil || lacks < least:
			best, least = []*roleState{x}, lacks
		case lacks == least:
			best = append(best, x)
		}
	}
	return best
}

// leastLoaded returns the seat with the fewest objects, or nil.
func leastLoaded(seats []*roleState) *roleState {
	return leastWith(seats, func(st *seat) uint64 { return st.picked })
}

// leastWith is leastLoaded, given the instances that are in no report yet. Each counts as an average one.
func leastWith(seats []*roleState, unreported func(*seat) uint64) (least *roleState) {
	var objects, instances uint64
	for _, x := range seats {
		objects += uint64(x.seat.load.Objects)
		instances += uint64(x.seat.load.Instances)
	}
	average := max(1, objects/max(1, instances))
	load := func(x *roleState) uint64 { return uint64(x.seat.load.Objects) + unreported(&x.seat)*average }

	for _, x := range seats {
		if least == nil || load(x) < load(least) {
			least = x
		}
	}
	return least
}

// pick chooses the seat for a new instance. It answers PickSeats, and PickAI, which level 6 still has.
func (rs *roles) pick(m *wire.Message, pool do.Channel, visitors []uint32, out *wire.Outbox) error {
	s, r := rs.state, requestOf(m)
	seats := seatsThat(rs.poolOf(pool), rs.works)
	if reporting := seatsThat(seats, rs.reports); len(reporting) > 0 {
		seats = reporting
	}

	x := leastLoaded(rs.knowing(seats, visitors))
	if x == nil {
		return s.fail(r, wire.CodeNoAI, "no process of the pool is running", out)
	}
	x.seat.picked++

	if _, old := m.Body.(*wire.PickAI); old {
		out.SendTo(m.From, s.self, &wire.GetAIResp{Context: r.Context, AI: x.ai})
	} else {
		out.SendTo(m.From, s.self, &wire.SeatsPicked{Context: r.Context, AI: x.ai, Others: rs.substitutes(x, seats)})
	}
	return nil
}

// substitutes returns another seat for each class of which the picked one knows too little.
func (rs *roles) substitutes(picked *roleState, seats []*roleState) (others []wire.ClassSeat) {
	var offered []*roleState
	for class := range uint32(len(rs.state.classes)) {
		knowsMore := func(x *roleState) bool { return x.seat.sizeOf(class) > picked.seat.sizeOf(class) }
		if !slices.ContainsFunc(seats, knowsMore) {
			continue
		}

		x := leastWith(rs.knowing(seats, []uint32{class}), func(st *seat) uint64 { return st.picked + st.offered })
		others = append(others, wire.ClassSeat{Class: class, AI: x.ai})
		offered = appendNew(offered, x)
	}

	for _, x := range offered {
		x.seat.offered++
	}
	return others
}

// reportedClasses takes in what the process of a seat knows.
func (rs *roles) reportedClasses(from do.Channel, b *wire.PoolClasses) {
	x := rs.all[from]
	if x == nil || !rs.works(x) {
		return
	}

	x.seat.tells = true
	x.seat.classes, x.seat.known = *b, make(knowledge.Classes, len(b.Sizes))
	for number, size := range b.Sizes {
		if k := rs.state.class(uint32(number)); k != nil {
			x.seat.known[k.Name()] = size
		}
	}
}

// reported takes in the load of a seat. Reports are also the clock of all that the pool does by itself.
func (rs *roles) reported(from do.Channel, b *wire.PoolLoad, out *wire.Outbox) {
	s, x := rs.state, rs.all[from]
	if x == nil || !rs.works(x) {
		return
	}
	if s.partitions == 0 { // a survey has to know how many there are
		s.askSchema(out)
	}

	st := &x.seat
	st.load, st.picked, st.offered = *b, 0, 0
	st.since, st.until = cmp.Or(st.since, s.now), s.now+reportLasts
	if s.now-st.since >= returnTime {
		rs.vacateAbsent(from, out)
	}

	for _, other := range rs.poolOf(from) {
		if other.vacant && other.process.IsZero() {
			rs.findHeirs(other, out)
		}
	}
	rs.evenOut(x, out)
}

// reportSavedSeats tells the State that has the roles which other seats of a pool have saved objects in this one.
func (s *State) reportSavedSeats(taken do.Channel, out *wire.Outbox) {
	for _, ai := range slices.SortedFunc(maps.Keys(s.restorer.byAI), do.Channel.Compare) {
		if ai != taken && samePool(ai, taken) {
			s.post.send(&wire.SeatSaved{AI: ai}, out, do.ObjectChannel(ai.ID))
		}
	}
}

func (rs *roles) noteSaved(ai do.Channel) {
	if !slices.Contains(rs.saved, ai) {
		rs.saved = append(rs.saved, ai)
	}
}

// vacateAbsent gives up on the seats of a pool that have objects in the saved world, and that no process has taken.
func (rs *roles) vacateAbsent(pool do.Channel, out *wire.Outbox) {
	s := rs.state
	for _, ai := range rs.saved {
		if !samePool(ai, pool) || rs.all[ai] != nil {
			continue
		}

		x := rs.of(ai)
		x.vacant = true
		s.note(ai.ID)
		rs.ends.Add(s.now+absentGrace, x)
		rs.tellAll(&wire.RestAI{AI: ai, Gone: true}, out)
	}
	rs.saved = slices.DeleteFunc(rs.saved, func(ai do.Channel) bool { return samePool(ai, pool) })
}
