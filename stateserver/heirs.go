package stateserver

import (
	"cmp"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The State that has the roles decides where each instance goes. It surveys a seat, which means that all States list
// its trees, and then orders passes. That is the same for a seat whose process has ended, and for one with too much
// load (evening.go).

const (
	// surveyEvery is how often a vacant seat is surveyed. It can still get objects: from a transaction that ends late,
	// or from a handler that had picked the seat before. It is a little less than the time between two reports.
	surveyEvery = int64(900 * time.Millisecond)
	// surveyTime is how long the States have to answer before they are asked anew.
	surveyTime = int64(3 * time.Second)
	// reportsComplete is how long after the first report those of the other seats are awaited, as after a failover.
	reportsComplete = int64(1500 * time.Millisecond)
)

// survey is the question what a seat has.
type survey struct {
	number   uint32
	trees    map[do.ID]*listedTree
	answered []do.Partition
}

// beginSurvey asks all States for the trees of a seat, unless that was done a moment ago.
func (rs *roles) beginSurvey(x *roleState, out *wire.Outbox) {
	s := rs.state
	if s.now < x.seat.surveyAt {
		return
	}

	x.seat.survey = &survey{number: s.newContext(), trees: make(map[do.ID]*listedTree)}
	x.seat.surveyAt = s.now + surveyTime
	rs.tellAll(&wire.ListTrees{Survey: x.seat.survey.number, AI: x.ai}, out)
}

// listed takes in the trees of one State, and acts once all have answered.
func (rs *roles) listed(b *wire.Trees, out *wire.Outbox) {
	s, x := rs.state, rs.all[b.AI]
	if x == nil || x.seat.survey == nil || x.seat.survey.number != b.Survey || len(b.Partitions) == 0 {
		return
	}

	sv := x.seat.survey
	for i := range b.Trees {
		if t := &b.Trees[i]; len(t.Classes) > 0 {
			sv.trees[t.Top] = &listedTree{Tree: t, shard: b.Partitions[0]}
		}
	}
	if b.Last && !slices.Contains(sv.answered, b.Partitions[0]) {
		sv.answered = append(sv.answered, b.Partitions...)
	}
	if (s.partitions == 0 && !s.cfg.NoDatabase) || len(sv.answered) < s.partitions {
		return
	}

	x.seat.survey, x.seat.surveyAt = nil, s.now+surveyEvery
	if instances := assemble(sv.trees); x.process.IsZero() {
		rs.bequeath(x, instances, out)
	} else {
		rs.relieve(x, instances, out)
	}
}

// heirsOf returns the seats that can take instances now. There are none while the first reports are still coming in.
func (rs *roles) heirsOf(x *roleState) []*roleState {
	pool := rs.poolOf(x.ai)
	heirs := seatsThat(pool, rs.reports)

	unheard := slices.ContainsFunc(pool, func(y *roleState) bool { return rs.works(y) && y.seat.since == 0 })
	waited := slices.ContainsFunc(heirs, func(y *roleState) bool {
		return rs.state.now-y.seat.since >= reportsComplete
	})
	if unheard && !waited {
		return nil
	}
	return heirs
}

// vacated is called when the process of a role has ended, and no other one waits for it.
func (rs *roles) vacated(x *roleState, out *wire.Outbox) {
	x.seat = seat{}
	rs.findHeirs(x, out)
}

// findHeirs surveys a role that is losing its process, if it has heirs. A role outside of a pool has none.
func (rs *roles) findHeirs(x *roleState, out *wire.Outbox) {
	if rs.state.now >= x.seat.surveyAt && len(rs.heirsOf(x)) > 0 {
		rs.beginSurvey(x, out)
	}
}

// bequeath gives each instance of a vacant seat to the heir that suits it, the largest instance first.
func (rs *roles) bequeath(x *roleState, instances []*instance, out *wire.Outbox) {
	x.seat.empty = len(instances) == 0
	heirs := rs.heirsOf(x)
	if x.seat.empty || len(heirs) == 0 {
		return
	}

	shares := make(map[*roleState][]*instance)
	for _, in := range largestFirst(instances) {
		heir := x.seat.heirOfKin(in, heirs)
		if heir == nil {
			heir = leastLoaded(rs.knowing(heirs, in.classes))
		}
		heir.seat.add(in)
		shares[heir] = append(shares[heir], in)
	}

	x.seat.passed = true
	if x.seat.heirs == nil {
		x.seat.heirs = make(map[do.ID]do.Channel)
	}
	for _, heir := range heirs {
		for _, in := range shares[heir] {
			for _, top := range in.tops {
				x.seat.heirs[top] = heir.ai
			}
		}
		rs.order(x, heir, shares[heir], out)
	}
}

func largestFirst(instances []*instance) []*instance {
	slices.SortStableFunc(instances, func(a, b *instance) int { return cmp.Compare(b.objects, a.objects) })
	return instances
}

// heirOfKin returns the heir that has got the rest of an instance after an earlier survey, or nil.
func (st *seat) heirOfKin(in *instance, heirs []*roleState) *roleState {
	if st.heirs == nil {
		return nil
	}

	for _, root := range in.roots {
		kin := cmp.Or(root.ParentAI, st.heirs[root.Parent])
		if i := slices.IndexFunc(heirs, func(y *roleState) bool { return y.ai == kin }); i >= 0 {
			return heirs[i]
		}
	}
	return nil
}

// order has the States pass instances from one seat to another.
func (rs *roles) order(from, heir *roleState, instances []*instance, out *wire.Outbox) {
	for len(instances) > 0 {
		b := &wire.PassTrees{AI: from.ai, Heir: heir.ai}
		var shards []do.Partition
		for ; len(instances) > 0 && len(b.Tops) < idsInAnswer; instances = instances[1:] {
			b.Tops = append(b.Tops, instances[0].tops...)
			shards = appendNew(shards, instances[0].shards...)
		}

		if heir.seat.tells {
			b.Pass, b.States = rs.state.newContext(), uint32(len(shards))
		}
		rs.tellAll(b, out)
	}
}

func hasProcess(x *roleState) bool { return !x.process.IsZero() }

// isBeingPassed reports whether a process that took a seat now could get a part of an instance that is leaving it.
func (rs *roles) isBeingPassed(x *roleState) bool {
	return x.seat.passed && !x.seat.empty && slices.ContainsFunc(rs.poolOf(x.ai), hasProcess)
}

// turnAway sends a new process on to the next seat. One that was cut off gets no answer, and so asks again.
func (rs *roles) turnAway(c candidate, out *wire.Outbox) error {
	if c.joins > 0 {
		return nil
	}
	return rs.state.fail(c.request, wire.CodeExists, "the instances of this seat are passing to others", out)
}

// closeSeat is called when the grace of a role is over. It reports false if that is a seat whose instances have yet to
// reach the other processes of its pool.
func (rs *roles) closeSeat(x *roleState, out *wire.Outbox) bool {
	pool := rs.poolOf(x.ai)
	if !x.seat.empty && slices.ContainsFunc(pool, hasProcess) {
		return false
	}

	if heir := leastLoaded(seatsThat(pool, rs.reports)); heir != nil {
		rs.tellAll(&wire.PassAI{AI: x.ai, Heir: heir.ai}, out)
	}
	return true
}
