package clientagent

import (
	"cmp"
	"slices"
)

// Stats returns the sums of the workers' recent counters. An object or a place counts once for each worker that has it.
func (p *Pool) Stats() Stats {
	sum := Stats{Unreachable: p.unreachable.Load()}
	for _, a := range p.workers {
		sum.add(a.stats.Load())
	}
	return sum
}

// Latency returns a copy of how long input from clients has waited for the workers.
func (p *Pool) Latency() *Histogram {
	sum := new(Histogram)
	for _, a := range p.workers {
		for i := range sum.buckets {
			sum.buckets[i].Add(a.latency.buckets[i].Load())
		}
		sum.sum.Add(a.latency.sum.Load())
	}
	return sum
}

// noteReach updates Stats.Unreachable from two successive copies of a worker's counters. A client that reaches any
// worker has reached the agent.
func (p *Pool) noteReach(before, now *Stats) {
	if now.Unreachable != before.Unreachable || now.BytesIn != before.BytesIn {
		p.unreachable.Store(now.Unreachable)
	}
}

// add adds the counters of another worker.
func (s *Stats) add(o *Stats) {
	s.SessionsOpened += o.SessionsOpened
	s.SessionsClosed += o.SessionsClosed
	s.Sessions += o.Sessions
	s.Objects += o.Objects
	s.Places += o.Places
	s.Left.All += o.Left.All
	s.Left.Told += o.Left.Told
	s.FramesIn += o.FramesIn
	s.BytesIn += o.BytesIn
	s.BytesOut += o.BytesOut
	s.DatagramsIn += o.DatagramsIn
	s.DatagramsOut += o.DatagramsOut
	s.DatagramsDropped += o.DatagramsDropped
	s.Updates += o.Updates
	s.Deliveries += o.Deliveries
	s.Repeats += o.Repeats
	s.Enters += o.Enters
	s.Leaves += o.Leaves
	s.InterestsOpened += o.InterestsOpened
	s.InterestsDone += o.InterestsDone
	s.OpeningTimeouts += o.OpeningTimeouts
	s.Away += o.Away
	s.Returns += o.Returns
	s.Adopted += o.Adopted
	s.Followed += o.Followed
	s.Pauses += o.Pauses
	s.Missed += o.Missed
	s.Beats += o.Beats
	s.BeatFlushes += o.BeatFlushes
	s.SmallValues += o.SmallValues
	s.OverBudget += o.OverBudget
	s.SlowLinks += o.SlowLinks
	s.Gaps += o.Gaps
	s.Repairs += o.Repairs
	s.Refused += o.Refused
	s.Calls += o.Calls
	s.CallsUnknown += o.CallsUnknown
	s.AliasesReused += o.AliasesReused
	s.Panics += o.Panics
	s.LastPanic = cmp.Or(o.LastPanic, s.LastPanic)

	for _, e := range o.Ejects {
		i := slices.IndexFunc(s.Ejects, func(mine Ejects) bool { return mine.Reason == e.Reason })
		if i < 0 {
			s.Ejects = append(s.Ejects, e)
		} else {
			s.Ejects[i].Count += e.Count
		}
	}
}
