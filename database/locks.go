package database

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A batch does not wait for another program's lock, because its other requests and its worker would wait, too. A request that meets
// one goes back to the queue, where it holds up only later requests about its object. States send their own batches again.

const (
	// lockWait is how long after its arrival a request gives up on a lock. It is tried at least twice.
	lockWait = 2 * time.Second
	// lockPause is the least time between two attempts.
	lockPause = 50 * time.Millisecond
	// codeLocked is the code of ErrLocked in the results of a Work that marks locks. No sender sees it.
	codeLocked = wire.CodeNotReady
)

// postpone decides which requests of a batch are done again because of a lock, and marks them. It returns the results with the code
// that a sender gets for a lock.
func (s *State) postpone(b *batch, results []wire.DBResult) []wire.DBResult {
	if !slices.ContainsFunc(results, func(r wire.DBResult) bool { return r.Code == codeLocked }) {
		return results
	}
	results = slices.Clone(results)
	// A read may pass a lock that stops the write before it. It is then done again after that write. A later write that has passed
	// cannot be undone, so the earlier request fails.
	written, postponed := map[do.ID]int{}, map[do.ID]bool{}
	for i, r := range b.requests { // each has one result
		if results[i].Code == wire.CodeOK && r.op.Kind.writes() && !r.DO.IsZero() {
			written[r.DO] = i
		}
	}
	for i, r := range b.requests {
		r.postponed = postponed[r.DO]
		if results[i].Code == codeLocked {
			results[i].Code = wire.CodeDBError
			if r.patientUntil == 0 {
				r.patientUntil = max(r.at+int64(lockWait), s.now+int64(lockPause))
			}
			if left := r.patientUntil - s.now; left > 0 && written[r.DO] <= i {
				pause := max(int64(lockPause), int64(lockWait)-left) // as long as it has waited
				r.postponed, r.due = true, s.now+min(pause, left)
				s.queue.due = r.due
			}
		}
		postponed[r.DO] = r.postponed && !r.DO.IsZero()
	}
	return results
}

// hurry gives the postponed requests that hold up the batch of a State their last attempt, because that batch has other rows, too.
func (q *queue) hurry(now int64) {
	if q.due == 0 {
		return
	}
	postponed := map[do.ID][]*request{}
	for _, r := range q.waiting {
		if r.patientUntil != 0 {
			postponed[r.DO] = append(postponed[r.DO], r)
		}
		if r.all == nil {
			continue
		}
		for id := range r.objects {
			for _, p := range postponed[id] {
				p.due, p.patientUntil = 0, now
			}
		}
	}
}
