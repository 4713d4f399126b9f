package clientagent

import (
	"cmp"
	"slices"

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

	waiting  []*placeWatch // whose feeds were put off
	listed   bool          // in output.rationed
	servedAt int64
	markedAt int64 // when the values for this session alone last had their turn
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
// budget, and watched ones from detail.
func (k *knownObject) bypassesFeed() bool {
	if !k.t.conn.rationed || k.view < 0 || (!k.owned && !k.watched) {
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
		t.ration.waiting = append(t.ration.waiting, w)
		q.listRationed(t)
	}
	t.conn.scheduleView()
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
		if t.conn.closed || len(t.ration.waiting)+len(t.latest) == 0 {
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
	r := &t.ration
	keep := r.waiting[:0]
	for _, w := range r.waiting {
		if w.behind() && !t.conn.closed {
			keep = append(keep, w)
		} else {
			q.settleWatch(w)
		}
	}
	clear(r.waiting[len(keep):])
	r.waiting = keep
}

// turn is a claim on a session's budget.
type turn struct {
	watch    *placeWatch // nil: the values for this session alone
	priority int64
	near     bool
}

// serve sends a rationed session the latest values that are due, as far as its budget goes.
func (q *output) serve(t *session) {
	r := &t.ration
	r.earn(q.now)
	t.measureDistances()
	q.tellWithExempt(t)
	q.writeLatest(t, 0) // only those of owned objects

	for _, x := range q.turnsOf(t) {
		room := r.room(x.near)
		if room <= 0 {
			q.stats.OverBudget++
			continue
		}

		before := t.conn.out.size()
		if x.watch != nil {
			q.tell(x.watch)
		} else {
			q.writeLatest(t, room)
			r.markedAt = q.now
		}
		r.pay(t.conn.out.size() - before)
	}

	clear(q.turns)
	q.dropServed(t)
}

// tellWithExempt sends the feeds that are due and have a value which must not wait. The value would otherwise come
// twice: alone, and with its feed. Under a budget that is done for owned objects, while it leaves credit for others.
func (q *output) tellWithExempt(t *session) {
	r := &t.ration
	if r.budget > 0 && r.balance < -r.budget*nearCredit/2 {
		return
	}

	q.turns = q.turns[:0]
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
			q.turns = append(q.turns, turn{watch: w})
		}
	}

	before := t.conn.out.size()
	for _, x := range q.turns {
		if x.watch.behind() {
			q.tell(x.watch)
		}
	}
	r.pay(t.conn.out.size() - before)
	clear(q.turns)
}

// turnsOf returns what is due for a session, the most urgent first. Priority grows with nearness and with the wait, so
// nothing starves.
func (q *output) turnsOf(t *session) []turn {
	r := &t.ration
	q.turns = q.turns[:0]
	if len(t.latest) > 0 {
		q.turns = append(q.turns, turn{priority: q.now - r.markedAt, near: true})
	}

	for _, w := range r.waiting {
		if w.behind() && w.due(q.now) {
			waited := q.now - w.toldAt
			near := w.distance <= nearCells || waited >= farOverdue
			q.turns = append(q.turns, turn{w, waited / (1 + int64(w.distance)*int64(w.distance)), near})
		}
	}

	if r.budget > 0 {
		slices.SortFunc(q.turns, func(a, b turn) int { return cmp.Compare(b.priority, a.priority) })
	}
	return q.turns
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
