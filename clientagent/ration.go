package clientagent

import (
	"cmp"
	"math"

	"github.com/otpd/otpd/wire"
)

// Detail by distance and the budget both do one thing: they put off sending a feed to a session. The feed keeps the
// newest values meanwhile, so nothing is stored per session and value, and a view is exact once its feeds were sent.
// Detail says when a feed is due, and the budget which of the due ones go first.

// Times of a ration, in nanoseconds.
const (
	// rationRetry is when a session is served without new values. Until then, what is put off leaves with a tick.
	rationRetry = tickMost
	// rationCheck is how often the agent looks for such sessions.
	rationCheck = int64(20e6)
	// farOverdue is the wait after which a far zone competes with the near ones.
	farOverdue = int64(700e6)
)

// Amounts of a budget, in seconds of it.
const (
	// maxSaved is what a session can save up.
	maxSaved = 0.1
	// nearCredit is what near zones may overdraw, so that they need not wait until a large far zone is paid for.
	nearCredit = 0.25
	// maxOtherDebt limits for how long other output counts, such as the entries of a large view.
	maxOtherDebt = 1.0
)

// otherShare is how much of a budget may go to output that cannot wait. Latest values always get the rest.
const otherShare = 0.75

// ration is what decides when a session gets latest values.
type ration struct {
	given  int     // the budget from the game; 0: that of the Config
	budget float64 // bytes a second, the smaller of that and what the link carries; 0: no limit

	balance   float64 // bytes that latest values may take now
	otherDebt float64 // bytes of other output that are not paid for
	paid      int     // bytes of the unflushed output that were taken from balance

	// Of a JSON client: the bytes of its recent frames, and of the text that they have become.
	binary, text float64

	detailed bool // an interest may be on a grid with detail
	measured bool // the distances of the session's watches are current

	waiting  waitlist
	listed   bool // in output.rationed
	servedAt int64
	markedAt int64 // when the values for this session alone last had their turn

	// For budgetwaits.go.
	overAt      int64 // when the budget last held something back; 0: long ago
	markedSince int64 // when the present round through the values for this session alone began
	markedLeft  int   // how many of those have not had their turn in it
	markedWaits budgetWaits
}

// updateRation is called when anything has changed that limits a session.
func (t *session) updateRation() {
	r := &t.ration
	r.budget = float64(cmp.Or(r.given, t.env.cfg.Budget))
	if found := t.conn.gauge.budget; found > 0 && (r.budget == 0 || found < r.budget) {
		r.budget = found
	}
	t.conn.rationed = r.budget > 0 || r.detailed || r.listed
}

// setBudget carries out wire.SetBudget.
func (t *session) setBudget(bytes uint32) {
	t.ration.given = 0
	if bytes > 0 {
		t.ration.given = max(int(bytes), wire.MinBudget)
	}
	t.updateRation()
}

// rationed reports whether the feed of a watch is sent by serve.
func (w *placeWatch) rationed() bool {
	t := w.session
	if !t.conn.rationed {
		return false
	}

	t.measureDistances()
	return w.every > 1 || t.ration.budget > 0
}

// bypassesFeed reports whether a viewer must not wait for the object's feed. Owned objects are exempt from detail and
// budget, and favored ones from detail.
func (k *knownObject) bypassesFeed() bool {
	if !k.t.conn.rationed || k.view < 0 || k.goesWithCell() {
		return false
	}
	w := k.placeWatch()
	return w != nil && w.rationed() && (k.owned || w.every > 1 || w.distance > nearCells)
}

// putOff has a session served, because a feed owes it values.
func (q *output) putOff(w *placeWatch) {
	t := w.session
	if !w.owed {
		w.owed, w.putOffAt = true, q.now
		w.place.feed.owing++
		w.place.feed.readers[w.at].putOff = true
		t.ration.waiting.add(w)
		q.listRationed(t)
	}
	t.conn.scheduleView()
}

// streamWaiting keeps the latest values that wait for a session out of datagrams. It is called when the session gets
// datagrams, since no repeat was planned for values that could not get lost.
func (t *session) streamWaiting() {
	for _, w := range t.watches {
		w.sure = w.sure || w.behind()
		for _, ref := range w.marked {
			ref.k.streamed |= ref.k.marks
		}
	}
	for _, ref := range t.latest {
		ref.k.streamed |= ref.k.marks
	}
}

func (q *output) listRationed(t *session) {
	if !t.ration.listed {
		t.ration.listed = true
		q.rationed = append(q.rationed, t)
	}
}

// retryRationed has the sessions served whose values wait while no new ones come.
func (q *output) retryRationed() {
	if q.now < q.rationsAt {
		return
	}
	q.rationsAt = q.now + rationCheck

	keep := q.rationed[:0]
	for _, t := range q.rationed {
		if q.now-t.ration.servedAt < rationRetry {
			keep = append(keep, t)
			continue
		}

		q.dropServed(t)
		if t.conn.closed || t.ration.waiting.n+len(t.latest) == 0 {
			t.ration.listed = false
			t.updateRation()
			continue
		}
		t.conn.schedule()
		keep = append(keep, t)
	}
	clear(q.rationed[len(keep):])
	q.rationed = keep
}

// dropServed removes the watches from a ration that are owed nothing any more.
func (q *output) dropServed(t *session) {
	t.ration.waiting.review(func(w *placeWatch) bool {
		if w.behind() && !t.conn.closed {
			return true
		}
		q.settleWatch(w)
		return false
	})
}

// serve sends a rationed session the latest values that are due, as far as its budget goes.
func (q *output) serve(t *session) {
	r := &t.ration
	r.earn(q.now)
	t.measureDistances()
	if r.waiting.stale {
		q.dropServed(t)
	}

	q.tellWithExempt(t)
	q.writeLatest(t, 0) // only those of owned objects

	q.turns.begin(&r.waiting, q.now)
	if len(t.latest) > 0 {
		q.serveFeeds(t, float64(q.now-r.markedAt)) // marked values rank like a feed at no distance
		waiting := len(t.latest)
		q.serveMarked(t)
		t.noteMarkedTurn(q.now, waiting)
	}
	q.serveFeeds(t, math.Inf(-1))
}

// serveFeeds takes the turns above a priority, the most urgent first.
func (q *output) serveFeeds(t *session, above float64) {
	for x, w := q.turns.first(); x != nil && x.priority > above; x, w = q.turns.first() {
		switch {
		case t.ration.room(x.near) <= 0: // nor is there any for those behind it, which have waited less
			q.stats.OverBudget += uint64(q.turns.closeLine())
			t.ration.overAt = q.now
		case w.behind() && !w.due(q.now):
			q.turns.keep()
		default:
			q.tellAndPay(w)
			q.settleWatch(w)
			q.turns.advance()
		}
	}
}

// serveMarked sends the values for this session alone, as far as its budget goes.
func (q *output) serveMarked(t *session) {
	r := &t.ration
	room := r.room(true)
	if room <= 0 {
		q.stats.OverBudget++
		return
	}

	before := t.conn.out.size()
	q.writeLatest(t, room)
	r.markedAt = q.now
	r.pay(t.conn.out.size() - before)
}

// tellAndPay sends a session the rest of a feed, if there is any, and charges its budget.
func (q *output) tellAndPay(w *placeWatch) {
	if t := w.session; w.behind() {
		w.noteTurn(q.now)
		before := t.conn.out.size()
		q.tell(w)
		t.ration.pay(t.conn.out.size() - before)
	}
}

// tellWithExempt sends the feeds that are due and have a value which must not wait. The value would otherwise come
// twice: alone, and with its feed. Under a budget that is done for owned objects, while it leaves credit for others.
func (q *output) tellWithExempt(t *session) {
	r := &t.ration
	if r.budget > 0 && r.balance < -r.budget*nearCredit/2 {
		return
	}

	for _, ref := range t.latest {
		k, bit := ref.k, uint64(1)<<ref.index
		if k.marks&^k.streamed&bit == 0 {
			continue
		}
		if lf := &k.o.latest[ref.index]; !k.feedOwes(lf) || k.needsWhole(lf) {
			continue
		}
		if w := k.placeWatch(); (r.budget == 0 || (k.owned && w.distance == 0)) && w.due(q.now) {
			k.marks &^= bit
			q.exempt = append(q.exempt, w)
		}
	}

	for _, w := range q.exempt {
		q.tellAndPay(w)
		if w.place.feed.readers[w.at].putOff {
			r.waiting.remove(w)
			q.settleWatch(w)
		}
	}
	clear(q.exempt)
	q.exempt = q.exempt[:0]
}

// earn adds what the budget has brought since the session was last served.
func (r *ration) earn(now int64) {
	earned := r.budget * float64(now-r.servedAt) / 1e9
	repaid := min(r.otherDebt, earned*otherShare)

	r.otherDebt -= repaid
	r.balance = min(r.balance+earned-repaid, r.budget*maxSaved)
	r.servedAt = now
}

// room returns how many bytes may be sent. A feed is sent as a whole if there is any room, and is paid for afterwards.
func (r *ration) room(near bool) int {
	switch {
	case r.budget == 0:
		return unlimited
	case near:
		return int((r.balance + r.budget*nearCredit) / r.weight())
	}
	return int(r.balance / r.weight())
}

// translated notes that so many bytes of frames were written as so many of JSON.
func (r *ration) translated(binary, text int) {
	const kept = 0.75 // of the earlier writes
	r.binary = r.binary*kept + float64(binary)
	r.text = r.text*kept + float64(text)
}

// weight returns what a byte of a frame costs.
func (r *ration) weight() float64 { return max(1, r.text/max(1, r.binary)) }

func (r *ration) pay(bytes int) {
	if r.budget > 0 {
		r.balance -= float64(bytes) * r.weight()
		r.paid += bytes
	}
}

// flushed counts the bytes of a flush that serve has not counted.
func (r *ration) flushed(bytes int) {
	r.otherDebt = min(r.otherDebt+float64(max(0, bytes-r.paid))*r.weight(), r.budget*maxOtherDebt)
	r.paid = 0
}

func (o *Out) size() int { return len(o.Stream) + len(o.Datagrams) }
