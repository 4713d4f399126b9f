package database

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// makeWork gives the backend what it can do now: a question whether it is back, a change of the schema, or batches. The schema is
// changed only while no batch is running.
func (s *State) makeWork(out *wire.Outbox) {
	if !s.known || s.away {
		s.readSchema()
		return
	}
	if s.reading != 0 || s.writing != 0 || s.offerSchema(out) {
		return
	}
	s.probe()
	s.queue.hurry(s.now)
	for len(s.batches)-s.lane.running < s.cfg.Workers {
		b := s.queue.take(s.cfg.Batch, s.now)
		if len(b.requests) == 0 {
			s.enterLane(b.queries, out)
			break
		}
		s.start(b)
	}
	s.runQueries(out)
}

// start makes the work for a batch.
func (s *State) start(b *batch) {
	w := Work{Number: s.number(), Kind: WorkBatch, Schema: s.schema, inLane: b.line != nil, marksLocks: b.requests[0].all == nil}
	for _, r := range b.requests {
		if r.all != nil {
			w.longer = min(max(w.longer, r.all.Longer), wire.MostLonger)
		}
		if len(b.requests) == 1 && r.groups != nil {
			w.Ops = r.groups
		} else if w.Ops = append(w.Ops, r.groups...); r.groups == nil {
			w.Ops = append(w.Ops, r.op)
			w.Ops[len(w.Ops)-1].Class = s.schema.ByNumber(r.class)
			w.Ops[len(w.Ops)-1].Notes = r.notes
		}
	}
	b.ops = len(w.Ops)
	s.batches[w.Number], s.work = b, append(s.work, w)
}

// wentBack handles what a work has found about the numbers.
func (s *State) wentBack(found []wire.DBBack, out *wire.Outbox) {
	if slices.ContainsFunc(found, func(b wire.DBBack) bool { return b.Repaired == 0 }) {
		out.SendTo(do.Control(do.RoleStateServer), service, &wire.DBWentBack{})
	}
}

// number returns the number of the next work.
func (s *State) number() uint32 {
	s.works++
	s.works = cmp.Or(s.works, 1)
	return s.works
}

// giveUp answers the waiting requests, because the database is away: the senders try again.
// What waits for a running batch is answered when that ends.
func (s *State) giveUp(text string, out *wire.Outbox) {
	s.reason = text
	waiting := s.queue.waiting
	s.queue.waiting = nil
	for _, r := range waiting {
		switch {
		case s.queue.runs(r):
			s.queue.add(r)
		default:
			_ = s.fail(r, wire.CodeAway, text, out)
		}
	}
	s.refuseQueries(s.now, wire.CodeAway, text, out)
	writing := 0
	if s.writing != 0 {
		writing = 1 // the first is being written: its outcome comes
	}
	for _, o := range s.offers[writing:] {
		if !o.answered {
			_ = s.fail(&o.request, wire.CodeAway, text, out)
		}
	}
	s.offers = s.offers[:writing]
}

// worked answers the requests of a batch.
func (s *State) worked(b *wire.DBWorked, out *wire.Outbox) error {
	switch b.Work {
	case 0: // see Server.check
		return nil
	case s.traces.work:
		_ = s.fail(s.traces.finish(), b.Code, b.Text, out)
		return nil
	case s.sanctions.work:
		_ = s.fail(s.sanctions.finish(), b.Code, b.Text, out)
		return nil
	case s.grids.work:
		s.gridWorked(b, out)
		return nil
	case s.refusal.probe:
		s.probed(b, out)
		return nil
	}
	done := s.batches[b.Work]
	if done == nil {
		return fmt.Errorf("database: outcome of work %d, which is not under way: %w", b.Work, ErrUnexpected)
	}
	delete(s.batches, b.Work)
	code, text := b.Code, b.Text
	if code == wire.CodeOK && len(b.Results) != done.ops {
		code, text = wire.CodeAway, fmt.Sprintf("%d results for %d operations", len(b.Results), done.ops)
	}
	if code != wire.CodeOK {
		s.away = true
		s.counters.Failures++
		for _, r := range done.requests {
			switch {
			case r.commit != nil:
				s.committed(r, &wire.DBResult{Code: wire.CodeAway, Text: text}, out)
			case r.op.Kind.writes() && !r.asks:
				_ = s.fail(r, wire.CodeAway, text+"; "+wire.MaybeStored, out)
			default:
				_ = s.fail(r, wire.CodeAway, text, out)
			}
		}
	} else {
		s.counters.Batches++
		s.counters.LastBatch = uint64(done.size)
		s.counters.Operations += uint64(done.size)
		all := b.Results
		if done.requests[0].all == nil {
			all = s.postpone(done, all)
		}
		s.heedRefusals(done, all)
		for r, results := range done.with(all) {
			switch {
			case r.postponed:
				r.postponed, done.again = false, append(done.again, r)
			case r.groups != nil:
				s.wroteAll(r, results, out)
			default:
				s.result(done, r, &results[0], out)
			}
		}
	}
	s.queue.end(done)
	s.enterLane(done.queries, out)
	if done.line != nil {
		done.line.ended = done
		s.lane.running--
	}
	if s.away {
		if text == "" { // this batch was done
			text = s.reason
		}
		s.giveUp(text, out)
	}
	return nil
}

// result answers a request. If the class of its object had to be found first, it goes back to the queue instead.
func (s *State) result(b *batch, r *request, res *wire.DBResult, out *wire.Outbox) {
	class := s.schema.ByNumber(res.Class)
	comesBack := r.mayComeBack() && (r.asks && res.Code == wire.CodeOK || !r.asks && res.Code == wire.CodeNoField && class != nil)
	if comesBack {
		code, text := wire.CodeNoClass, ""
		if class != nil {
			code, text = r.understand(class)
		}
		if code == wire.CodeOK {
			b.again = append(b.again, r)
			return
		}
		res = &wire.DBResult{Code: code, Text: text}
	}
	switch {
	case r.commit != nil:
		s.committed(r, res, out)
	case res.Code != wire.CodeOK:
		_ = s.failWith(r, &wire.Failed{Code: res.Code, Text: res.Text, Fields: res.Fields}, out)
	default:
		s.answer(r, res, out)
	}
}

// answer sends the result of a request to its sender, and the changes to the subscribers of the object's record.
func (s *State) answer(r *request, res *wire.DBResult, out *wire.Outbox) {
	if r.op.Kind == OpCount || r.op.Kind == OpRank {
		out.SendTo(r.From, service, &wire.DBCounted{Context: r.Context, Count: res.Row})
		return
	}
	switch r.Of {
	case wire.TypeDBGet:
		out.SendTo(r.From, service, &wire.DBObject{Context: r.Context, DO: r.DO, Class: res.Class, Row: res.Row, Fields: res.Fields})
		return
	case wire.TypeDBFind, wire.TypeDBList, wire.TypeDBSelect:
		found := &wire.DBFound{Context: r.Context, Vacant: res.Vacant}
		for _, row := range res.Rows {
			found.Objects = append(found.Objects, wire.DBObject{DO: row.DO, Class: r.class, Row: row.Row, Fields: row.Fields})
			if r.keyed {
				found.Keys = appendKeys(found.Keys, s.schema.ByNumber(r.class), r.op.Order, row.Fields)
			}
		}
		out.SendTo(r.From, service, found)
		return
	case wire.TypeDBOutcome:
		out.SendTo(r.From, service, &wire.DBDecided{Context: r.Context, Tx: r.DO, Committed: res.Row != 0})
		return
	case wire.TypeDBSet, wire.TypeDBDelete:
		announce(r.From, &r.op, res.Row, out)
	}
	s.done(r, res.Row, out)
}

// announce tells, in the name of the writer, what a write set and what it removed, or that the row is deleted (rules 145, 148).
func announce(from do.Channel, op *Op, row uint64, out *wire.Outbox) {
	if op.Kind == OpDelete {
		out.SendTo(do.Record(op.ID), from, &wire.DBChanged{DO: op.ID, Row: row, Gone: true})
	}
	if op.Kind != OpSet {
		return
	}
	if op.Fields.Len() > 0 {
		out.SendTo(do.Record(op.ID), from, &wire.DBChanged{DO: op.ID, Row: row, Fields: op.Fields})
	}
	if len(op.Unset) > 0 {
		out.SendTo(do.Record(op.ID), from, &wire.DBChanged{DO: op.ID, Row: row, Removed: op.Unset})
	}
}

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
			r.patientUntil = cmp.Or(r.patientUntil, max(r.at+int64(lockWait), s.now+int64(lockPause)))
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

// refusal says that the database takes no writes, because it is read-only or its disk is full. Reads go on, and each write is
// refused. A probe asks regularly whether writes are possible again, so that the state is known even if nobody writes.
type refusal struct {
	code  wire.Code // CodeReadOnly, CodeDiskFull, or CodeOK if it takes writes
	text  string
	probe uint32 // number of the running probe, or 0
	next  int64  // when to probe

	table   string // why one table refuses writes, while others do not
	tableAt int64  // when it last did
}

// tableRefusal is how long the refusal of one table counts. Writers try again sooner than that.
const tableRefusal = 5 * time.Second

// tableRefused reports whether a single table has refused writes lately.
func (s *State) tableRefused() bool {
	return s.refusal.code == wire.CodeOK && s.refusal.table != "" && s.now-s.refusal.tableAt < int64(tableRefusal)
}

// probeEvery is the time between two probes.
const probeEvery = time.Second

// takesNone reports whether a code says that the database takes no writes.
func takesNone(code wire.Code) bool { return code == wire.CodeReadOnly || code == wire.CodeDiskFull }

// refusesWrites notes that the database has refused a write.
func (s *State) refusesWrites(code wire.Code, text string) {
	if s.refusal.code == wire.CodeOK {
		s.refusal.next = s.now + int64(probeEvery)
	}
	s.refusal.code, s.refusal.text = code, text
}

// takesWrites notes that the database takes writes.
func (s *State) takesWrites() { s.refusal.code, s.refusal.text = wire.CodeOK, "" }

// heedRefusals counts the errors in the results of a batch, and notes whether the database took its writes.
func (s *State) heedRefusals(b *batch, results []wire.DBResult) {
	wrote, refused := false, false
	for r, results := range b.with(results) {
		for i := range results {
			switch res := &results[i]; {
			case r.postponed:
			case res.Code == wire.CodeReadOnly && res.Class != wire.AnyClass:
				s.counters.Refusals++
				s.refusal.table, s.refusal.tableAt = res.Text, s.now
			case res.Code == wire.CodeDBError:
				s.counters.Errors++
				s.counters.LastError = fmt.Sprintf("%s %s: %s", r.op.Kind, cmp.Or(r.DO, atFault(res).DO), res.Text)
			case takesNone(res.Code):
				refused = true
				s.counters.Refusals++
				s.refusesWrites(res.Code, res.Text)
			case res.Code == wire.CodeOK && r.op.Kind.writes():
				wrote = true
			}
		}
	}
	if wrote {
		s.writes++
	}
	if wrote && !refused {
		s.takesWrites()
	}
}

// probe starts a probe if one is due.
func (s *State) probe() {
	if r := &s.refusal; r.code != wire.CodeOK && r.probe == 0 && s.now >= r.next {
		r.probe = s.number()
		s.work = append(s.work, Work{Number: r.probe, Kind: WorkProbe})
	}
}

// probed handles the result of a probe.
func (s *State) probed(b *wire.DBWorked, out *wire.Outbox) {
	s.refusal.probe, s.refusal.next = 0, s.now+int64(probeEvery)
	switch {
	case b.Code == wire.CodeOK:
		s.takesWrites()
	case takesNone(b.Code):
		s.refusal.code, s.refusal.text = b.Code, b.Text
	default:
		s.away = true
		s.counters.Failures++
		s.giveUp(b.Text, out)
	}
}
