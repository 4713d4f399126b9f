package database

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// transactions coordinates transactions over several objects: the States freeze the objects, so that rows and memory agree, the backend
// commits or refuses, and the States are told. Transactions that have an object in common run one after the other, so that no two
// wait for each other.
type transactions struct {
	state *State // for its queue, and to send answers

	running   map[do.ID]*transaction
	order     []*transaction           // in order of arrival; may contain ended ones
	lanes     map[do.ID][]*transaction // by object, in order of arrival
	unsure    []*request               // those that the backend may or may not have committed
	attempts  uint64                   // the last number given, at least the time: a later process does not give it again
	nextCheck int64
}

// transaction is one transaction on its way.
type transaction struct {
	id     do.ID
	askers []*request // several if it was sent again
	asks   []*request // for its outcome
	parts  []wire.DBPart
	behind int // objects for which an earlier transaction runs

	step    txStep
	at      int64    // when the step began, or when the outcome became unknown
	attempt uint64   // names this attempt among all
	ready   []bool   // by part: its State has answered in this step
	left    int      // how many have not
	epochs  []uint32 // by part, from its State
	refusal *wire.Failed
	rows    []uint64 // versions after the commit, 0 if unknown
	again   bool     // an earlier attempt committed it
}

// txStep is how far a transaction is.
type txStep uint8

const (
	txWaits   txStep = iota // for earlier transactions
	txFreezes               // the States freeze its objects
	txRuns                  // the backend has it: from here on it can be committed
	txThaws                 // it is decided, and the States unfreeze the objects
)

// transact takes a new transaction, or one that is sent again.
func (ts *transactions) transact(m *wire.Message, b *wire.DBTransact, out *wire.Outbox) error {
	s := ts.state
	if t := ts.running[b.Tx]; t != nil {
		s.counters.Requests++
		t.askers = append(t.askers, &request{Asker: askerOf(m, b.Tx), at: s.now})
		return nil
	}
	r, err := s.come(m, b.Tx, out)
	if err != nil {
		return err
	}
	if text := malformedTransaction(b); text != "" {
		return s.fail(r, wire.CodeMalformed, text, out)
	}
	if len(ts.running) >= s.cfg.Waiting {
		return s.fail(r, wire.CodeOverload, fmt.Sprintf("too many transactions: the limit is %d", s.cfg.Waiting), out)
	}
	t := &transaction{
		id: b.Tx, parts: b.Parts, askers: []*request{r},
		ready: make([]bool, len(b.Parts)), epochs: make([]uint32, len(b.Parts)), rows: make([]uint64, len(b.Parts)),
	}
	ts.running[b.Tx] = t
	ts.order = append(ts.order, t)
	for i := range t.parts {
		id := t.parts[i].DO
		if len(ts.lanes[id]) > 0 {
			t.behind++
		}
		ts.lanes[id] = append(ts.lanes[id], t)
	}
	if t.behind == 0 {
		ts.freeze(t, out)
	}
	return nil
}

// malformedTransaction returns what is wrong with a transaction regardless of its objects, or "".
func malformedTransaction(b *wire.DBTransact) string {
	op := Op{Kind: OpTransact, ID: b.Tx}
	for i := range b.Parts {
		p := &b.Parts[i]
		if p.DO.IsZero() {
			return fmt.Sprintf("part %d has no id", i)
		}
		if text := malformed(&wire.DBSet{Fields: p.Fields, Expect: p.Expect}); text != "" {
			return fmt.Sprintf("part %d: %s", i, text)
		}
		op.Parts = append(op.Parts, Op{Kind: OpSet, ID: p.DO})
	}
	if err := CheckParts(&op); err != nil {
		return partsText(err)
	}
	return ""
}

// partsText returns an error of CheckParts as answers contain it.
func partsText(err error) string { return strings.TrimPrefix(err.Error(), ErrValue.Error()+": ") }

// enter begins a step in which the State of each part has to answer.
func (ts *transactions) enter(t *transaction, step txStep) {
	t.step, t.at, t.left = step, ts.state.now, len(t.parts)
	clear(t.ready)
}

// freeze has the States freeze the objects.
func (ts *transactions) freeze(t *transaction, out *wire.Outbox) {
	ts.enter(t, txFreezes)
	ts.attempts = max(ts.attempts+1, uint64(ts.state.now))
	t.attempt = ts.attempts
	for i := range t.parts {
		p := &t.parts[i]
		out.SendTo(do.ObjectChannel(p.DO), service, &wire.Freeze{
			Tx: t.id, DO: p.DO, Fields: p.Fields, By: t.askers[0].From, Attempt: t.attempt,
		})
	}
}

// heard notes the answer of a part's State. It returns nil if the answer was not awaited in this step.
func (ts *transactions) heard(tx, id do.ID, step txStep) (t *transaction, part int) {
	t = ts.running[tx]
	if t == nil || t.step != step {
		return nil, 0
	}
	for i := range t.parts {
		if t.parts[i].DO == id && !t.ready[i] {
			t.ready[i] = true
			t.left--
			return t, i
		}
	}
	return nil, 0
}

// frozen takes a State's answer to Freeze, and gives the transaction to the backend after the last one. A late answer needs no reply:
// the State has already been sent the Thaw.
func (ts *transactions) frozen(b *wire.Frozen, out *wire.Outbox) {
	t, i := ts.heard(b.Tx, b.DO, txFreezes)
	if t == nil {
		return
	}
	if b.Code != wire.CodeOK {
		ts.refuse(t, &wire.Failed{DO: b.DO, Code: b.Code, Text: b.Text}, out)
		return
	}
	t.epochs[i] = b.Epoch
	if t.left > 0 {
		return
	}
	op := Op{Kind: OpTransact, ID: t.id, Parts: make([]Op, len(t.parts))}
	for i := range t.parts {
		p := &t.parts[i]
		op.Parts[i] = Op{Kind: OpSet, ID: p.DO, Epoch: t.epochs[i], Expect: p.Row, Fields: p.Fields, Equals: p.Expect, Empty: p.Absent, Initial: true}
	}
	t.step = txRuns
	ts.state.queue.add(&request{Asker: wire.Asker{Of: wire.TypeDBTransact}, class: wire.AnyClass, at: ts.state.now, op: op, tx: t})
}

// refuse ends a transaction that has changed nothing.
func (ts *transactions) refuse(t *transaction, f *wire.Failed, out *wire.Outbox) {
	t.refusal = f
	if t.step == txWaits {
		ts.end(t, out)
		return
	}
	ts.thaw(t, out)
}

// ran takes the backend's result. If the database went away, the transaction may or may not be committed: it is run again later, and
// the backend does it only once. If the second attempt is refused because the database takes no writes, that does not say what
// became of the first.
func (ts *transactions) ran(r *request, res *wire.DBResult, out *wire.Outbox) {
	t := r.tx
	if res.Code == wire.CodeAway || r.doubted && (takesNone(res.Code) || res.Code == wire.CodeDBError) {
		ts.doubt(r)
		return
	}
	if res.Code != wire.CodeOK {
		f := &wire.Failed{Code: res.Code, Text: res.Text, Fields: res.Fields, DO: t.id}
		if len(res.Rows) == 1 {
			f.DO = res.Rows[0].DO
		}
		ts.refuse(t, f, out)
		return
	}
	t.again = len(res.Rows) == 0 // then others may have changed the objects since
	for i, row := range res.Rows {
		t.rows[i] = row.Row
		if p := &t.parts[i]; p.Fields.Len() > 0 {
			out.SendTo(do.Record(p.DO), t.askers[0].From, &wire.DBChanged{DO: p.DO, Row: row.Row, Fields: p.Fields})
		}
	}
	ts.thaw(t, out)
}

// thaw tells the States what was decided.
func (ts *transactions) thaw(t *transaction, out *wire.Outbox) {
	ts.enter(t, txThaws)
	for i := range t.parts {
		out.SendTo(do.ObjectChannel(t.parts[i].DO), service, &wire.Thaw{
			Tx: t.id, DO: t.parts[i].DO, Committed: t.refusal == nil, Row: t.rows[i], Again: t.again, Attempt: t.attempt,
		})
	}
	ts.tellOutcomes(t, out)
}

// thawed takes a State's answer to Thaw. The asker is answered after the last one, so that it sees the effects first.
func (ts *transactions) thawed(b *wire.Thawed, out *wire.Outbox) {
	if t, _ := ts.heard(b.Tx, b.DO, txThaws); t != nil && t.left == 0 {
		ts.end(t, out)
	}
}

// end answers a transaction and starts those that waited for it.
func (ts *transactions) end(t *transaction, out *wire.Outbox) {
	s := ts.state
	delete(ts.running, t.id)
	for _, r := range t.askers {
		if t.refusal == nil {
			s.counters.Transactions++
			s.done(r, 0, out)
			continue
		}
		f := *t.refusal
		f.Context, f.Of = r.Context, r.Of
		s.counters.Refused++
		out.SendTo(r.From, service, &f)
	}
	ts.tellOutcomes(t, out)
	for _, next := range ts.leaveLanes(t) {
		ts.freeze(next, out)
	}
}

// leaveLanes removes a transaction from the lanes of its objects and returns those that wait for no other any more.
func (ts *transactions) leaveLanes(t *transaction) (free []*transaction) {
	for i := range t.parts {
		id := t.parts[i].DO
		lane := ts.lanes[id]
		j := slices.Index(lane, t)
		lane = slices.Delete(lane, j, j+1)
		if j == 0 && len(lane) > 0 {
			if lane[0].behind--; lane[0].behind == 0 {
				free = append(free, lane[0])
			}
		}
		if ts.lanes[id] = lane; len(lane) == 0 {
			delete(ts.lanes, id)
		}
	}
	return free
}

// outcome answers whether a transaction was committed, once that is decided. If it is not known here, the database is asked; if the
// database does not know it either, the question decides that it is never committed.
func (ts *transactions) outcome(m *wire.Message, b *wire.DBOutcome, out *wire.Outbox) error {
	t := ts.running[b.Tx]
	if t == nil {
		r, err := ts.state.come(m, b.Tx, out)
		if err != nil {
			return err
		}
		if b.Tx.IsZero() {
			return ts.state.fail(r, wire.CodeMalformed, "no id", out)
		}
		ts.askBackend(r, b.Tx)
		return nil
	}
	t.asks = append(t.asks, &request{Asker: askerOf(m, b.Tx), about: b.Tx, class: wire.AnyClass, at: ts.state.now})
	if t.step == txThaws {
		ts.tellOutcomes(t, out)
	}
	return nil
}

// askBackend has the database say what became of a transaction, or decide it.
func (ts *transactions) askBackend(r *request, tx do.ID) {
	r.op, r.DO, r.about = Op{Kind: OpOutcome, ID: tx}, do.ID{}, tx
	ts.state.queue.add(r)
}

// tellOutcomes answers the questions for the outcome of a transaction that is decided. One that was refused here may have been
// committed before it was sent again, so the database is asked.
func (ts *transactions) tellOutcomes(t *transaction, out *wire.Outbox) {
	for _, r := range t.asks {
		switch {
		case t.refusal == nil:
			tellOutcome(r, true, out)
		case ts.state.away:
			_ = ts.state.fail(r, wire.CodeAway, "", out)
		default:
			ts.askBackend(r, r.about)
		}
	}
	t.asks = nil
}

func tellOutcome(r *request, committed bool, out *wire.Outbox) {
	out.SendTo(r.From, service, &wire.DBDecided{Context: r.Context, Tx: r.about, Committed: committed})
}

const (
	// txCheck is how often transactions are checked for States that do not answer.
	txCheck = 100 * time.Millisecond
	// txAgain is when a transaction whose outcome is unknown is run again if the database does not seem to be away.
	txAgain = time.Second
)

// expire gives up on States that do not answer. If the backend was not asked yet, the transaction is refused. If it is decided, the asker
// is answered anyway, and the State will ask for the outcome.
func (ts *transactions) expire(out *wire.Outbox) {
	now := ts.state.now
	if len(ts.order) == 0 || now < ts.nextCheck {
		return
	}
	ts.nextCheck = now + int64(txCheck)
	if !ts.state.away && ts.state.refusal.code == wire.CodeOK {
		ts.runAgain(txAgain)
	}
	list := ts.order
	ts.order = nil
	for _, t := range list {
		if ts.running[t.id] != t {
			continue
		}
		ts.expireAsks(t, out)
		late := now-t.at >= int64(ts.state.cfg.FreezeTimeout)
		switch {
		case t.step == txFreezes && late:
			ts.refuse(t, &wire.Failed{DO: t.silent(), Code: wire.CodeTimeout, Text: "its state server does not answer"}, out)
		case t.step == txThaws && late:
			ts.end(t, out)
			continue
		}
		ts.order = append(ts.order, t)
	}
}

// expireAsks answers questions for an outcome that have waited too long. They are asked again, and do not accumulate while the
// database is away.
func (ts *transactions) expireAsks(t *transaction, out *wire.Outbox) {
	for len(t.asks) > 0 && ts.state.now-t.asks[0].at >= int64(ts.state.cfg.FreezeTimeout) {
		_ = ts.state.fail(t.asks[0], wire.CodeTimeout, "it is not decided yet", out)
		t.asks = t.asks[1:]
	}
}

// silent returns an object whose State has not answered.
func (t *transaction) silent() do.ID {
	if i := slices.Index(t.ready, false); i >= 0 {
		return t.parts[i].DO
	}
	return t.id
}

// giveUp refuses the transactions that the backend has not been given, because the database is away.
func (ts *transactions) giveUp(text string, out *wire.Outbox) {
	for _, t := range ts.order {
		if ts.running[t.id] == t && (t.step == txWaits || t.step == txFreezes) {
			ts.refuse(t, &wire.Failed{DO: t.id, Code: wire.CodeAway, Text: text}, out)
		}
	}
}

// doubt keeps a transaction that may or may not be committed.
func (ts *transactions) doubt(r *request) {
	r.doubted, r.tx.at = true, ts.state.now
	ts.unsure = append(ts.unsure, r)
}

// runAgain gives the backend the transactions again whose outcome has been unknown for that long.
func (ts *transactions) runAgain(after time.Duration) {
	list := ts.unsure
	ts.unsure = nil
	for _, r := range list {
		if ts.state.now-r.tx.at < int64(after) {
			ts.unsure = append(ts.unsure, r)
			continue
		}
		ts.state.queue.add(r)
	}
}
