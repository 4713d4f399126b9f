package stateserver

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A pool is a set of roles, its seats, whose processes report their load. The State that has the roles chooses a seat
// for each new instance, and an heir for each seat whose process has ended. See passing.go for what the heir gets.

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
	load   wire.PoolLoad
	picked uint64     // instances that it was given since the last report
	since  int64      // time of the first report
	until  int64      // when the last report is too old; 0: there was none
	heir   *roleState // of a seat without a process; nil: none is chosen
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
	return !x.process.IsZero() && rs.state.mailboxes[x.ai] == nil
}

// reports is works for a process that has also reported its load of late.
func (rs *roles) reports(x *roleState) bool { return rs.works(x) && x.seat.until > rs.state.now }

// leastLoaded returns the eligible seat with the fewest objects, or nil. An instance that is in no report yet counts as
// an average one.
func leastLoaded(pool []*roleState, eligible func(*roleState) bool) (least *roleState) {
	var objects, instances uint64
	for _, x := range pool {
		objects += uint64(x.seat.load.Objects)
		instances += uint64(x.seat.load.Instances)
	}
	average := max(1, objects/max(1, instances))
	load := func(x *roleState) uint64 { return uint64(x.seat.load.Objects) + x.seat.picked*average }

	for _, x := range pool {
		if eligible(x) && (least == nil || load(x) < load(least)) {
			least = x
		}
	}
	return least
}

// pick chooses the seat for a new instance.
func (rs *roles) pick(m *wire.Message, b *wire.PickAI, out *wire.Outbox) error {
	pool := rs.poolOf(b.Pool)
	x := cmp.Or(leastLoaded(pool, rs.reports), leastLoaded(pool, rs.works))
	if x == nil {
		return rs.state.fail(requestOf(m), wire.CodeNoAI, "no process of the pool is running", out)
	}

	x.seat.picked++
	out.SendTo(m.From, rs.state.self, &wire.GetAIResp{Context: b.Context, AI: x.ai})
	return nil
}

// reported takes in the load of a seat. Reports also repeat the passing of vacant seats, which can still get objects:
// from a transaction that ends late, or from a handler that had picked the seat before.
func (rs *roles) reported(from do.Channel, b *wire.PoolLoad, out *wire.Outbox) {
	x, now := rs.all[from], rs.state.now
	if x == nil || !rs.works(x) {
		return
	}

	x.seat = seat{load: *b, since: cmp.Or(x.seat.since, now), until: now + reportLasts}
	if now-x.seat.since >= returnTime {
		rs.vacateAbsent(from, out)
	}

	for _, other := range rs.poolOf(from) {
		if other.vacant && rs.chooseHeir(other) == x {
			rs.passToHeir(other, out)
		}
	}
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

// chooseHeir returns the heir of a vacant role, or nil. That stays the same for as long as it works, so that late
// objects join their instances.
func (rs *roles) chooseHeir(x *roleState) *roleState {
	if x.seat.heir != nil && rs.works(x.seat.heir) {
		return x.seat.heir
	}

	heir := leastLoaded(rs.poolOf(x.ai), rs.reports)
	if heir == nil {
		return nil
	}

	heir.seat.load.Objects += x.seat.load.Objects
	heir.seat.load.Instances += x.seat.load.Instances
	heir.seat.picked += x.seat.picked
	x.seat = seat{heir: heir}
	return heir
}

// passToHeir has all States give the objects of a vacant role to its heir. A role outside of a pool has none.
func (rs *roles) passToHeir(x *roleState, out *wire.Outbox) {
	if heir := rs.chooseHeir(x); heir != nil {
		rs.tellAll(&wire.PassAI{AI: x.ai, Heir: heir.ai}, out)
	}
}
