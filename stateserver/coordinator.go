package stateserver

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/receipt"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// coordinator leads the two-phase commits of this State: those of bundles with rows or with objects in other States, and of DBTransact.
// docs/development/consistency.md has the steps. indoubt.go has what it does when messages do not come.
type coordinator struct {
	*env
	world       *world
	post        *loopback
	participant *participant // of this State: it has the plan of a bundle's moves
	moves       *moves
	calls       *calls
	births      births

	open  map[uint32]*transaction // by the context of the present attempt
	due   agenda.List[*transaction]
	ranks map[do.Partition]do.Partition // the lowest partition of the State that has one, as votes have told
}

// transaction is a Bundle or DBTransact until it is answered. It takes several attempts if participants are not ready.
type transaction struct {
	agenda.Entry
	wire.OpenTransaction // what a successor needs
	phase                phase
	about                *object // the bundle's DO
	calls                []*call // that the bundle answers, once it is committed
	confirms             bool    // the bundle's reply waits for the rows of this State, once it is committed
	tries                int
	deadline             int64 // for DBCommit, or for the coordinator's own decision

	// Of the present attempt.
	left  []do.ID // an object of each partition that has not voted
	votes []*wire.Vote
	first firstDecisions
}

// phase says what a transaction waits for.
type phase uint8

const (
	backingOff phase = iota // its next attempt
	preparing               // the vote of one participant
	walking                 // answers about the parents above its moves
	flushing                // the second votes, after all participants have written what their rows lacked
	committing              // the database
	applying                // DecisionDone
)

// begin begins the transaction of a message. A bundle has had its turn: it comes before what waits for its objects here.
func (c *coordinator) begin(m *wire.Message, out *wire.Outbox) error {
	t := &transaction{deadline: c.now + int64(c.cfg.AnswerTimeout)}
	t.Asked, t.Prepare.Writer = requestOf(m).Context, m.From
	switch b := m.Body.(type) {
	case *wire.Bundle:
		t.Prepare.Bundle, t.about = *b, c.world.objects[b.DO]
	case *wire.DBTransact:
		t.Prepare.Tx, t.Prepare.Parts = b.Tx, b.Parts
		if len(b.Parts) == 0 || !c.world.mine(b.Parts[0].DO) {
			return c.answerFailed(t, refused(wire.CodeMalformed, "not for this State"), out)
		}
		t.Prepare.Bundle = wire.Bundle{DO: b.Parts[0].DO, Rows: b.Rows}
	}
	if c.causes.wanted { // only this State knows the call
		t.Prepare.Bundle.By = []wire.Cause{c.causes.causeOf(new(c.causes.originOf(m.From, m.Body)))}
	}
	if len(c.open) >= c.cfg.MaxCommits {
		return c.answerFailed(t, refused(wire.CodeOverload, fmt.Sprintf("too many transactions: the limit is %d", c.cfg.MaxCommits)), out)
	}
	c.attempt(t, t.isBundle(), out)
	return nil
}

func (t *transaction) isBundle() bool { return len(t.Prepare.Parts) == 0 }

// enter sets what a transaction waits for, and until when.
func (c *coordinator) enter(t *transaction, s phase, until int64) {
	t.phase, t.Submitted, t.Committed = s, s == committing, s == applying
	c.due.Remove(t)
	c.due.Add(until, t)
	c.note(t.Prepare.Bundle.DO)
}

// attempt begins an attempt. With first, the participant in this State need not queue if it is asked first.
func (c *coordinator) attempt(t *transaction, first bool, out *wire.Outbox) {
	p := &t.Prepare
	delete(c.open, p.Context)
	p.Context, p.After, p.Recorded = c.newContext(), 0, !t.isBundle()
	c.open[p.Context] = t
	if t.isBundle() {
		p.Tx = do.NewID(1, c.now/int64(time.Millisecond), c.hash(p.Context))
	}
	t.tries++
	t.left = onePerPartition(objectsOf(p))
	t.votes = nil
	c.prepareNext(t, first, out)
}

// hash stands in for a random number. It differs between attempts, States and epochs.
func (c *coordinator) hash(context uint32) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(binary.BigEndian.AppendUint64(nil, uint64(c.cfg.Epoch)<<32|uint64(context))) // a hash never fails
	_, _ = h.Write(c.cfg.Instance[:])
	return h.Sum64()
}

// rank orders the participants. Until a partition has voted, it is taken for the lowest of its State.
func (c *coordinator) rank(id do.ID) do.Partition {
	if c.world.mine(id) {
		return slices.Min(c.cfg.Partitions)
	}
	if rank, ok := c.ranks[id.Partition()]; ok {
		return rank
	}
	return id.Partition()
}

// walkPatience is how long the first attempt of a bundle with moves waits for a participant while it holds objects of another. It may wait
// behind a move whose walk waits for these objects, and nobody sees both ends of that. Each attempt waits twice as long.
const walkPatience = int64(50 * time.Millisecond)

// prepareNext asks the participant with the lowest rank that has not voted. All transactions wait in this order, so no two wait for each
// other.
func (c *coordinator) prepareNext(t *transaction, first bool, out *wire.Outbox) {
	next := slices.MinFunc(t.left, func(a, b do.ID) int { return cmp.Compare(c.rank(a), c.rank(b)) })
	until := t.deadline
	if len(t.Voters) > 0 && slices.ContainsFunc(t.Prepare.Bundle.Ops, changesParent) {
		until = min(until, c.now+walkPatience<<min(t.tries-1, 10))
	}
	t.Voters = append(t.Voters, wire.Voter{DO: next})
	c.enter(t, preparing, until)
	ask, to := t.Prepare, do.ObjectChannel(next)
	if first && c.world.mine(next) {
		c.participant.prepare(&wire.Message{To: []do.Channel{to}, From: c.self, Body: &ask}, true, out)
		return
	}
	c.post.send(&ask, out, to)
}

func changesParent(op wire.Op) bool {
	return op.Kind == wire.OpMove || op.Kind == wire.OpCreate || op.Kind == wire.OpDelete
}

// voted handles a Vote. An attempt that the coordinator does not know is aborted.
func (c *coordinator) voted(m *wire.Message, v *wire.Vote, out *wire.Outbox) {
	t := c.open[v.Context]
	if t == nil || t.phase == backingOff {
		if len(v.Refusal) == 0 {
			c.post.send(&wire.Decision{Context: v.Context}, out, m.From)
		}
		return
	}
	covers := func(id do.ID) bool { return slices.Contains(v.Partitions, id.Partition()) }
	i := slices.IndexFunc(t.Voters, func(p wire.Voter) bool { return !p.Answered && covers(p.DO) })
	if i < 0 || t.phase > flushing || v.Recorded != t.Prepare.Recorded {
		return // a participant that has moved votes again
	}
	c.note(t.Prepare.Bundle.DO)
	rank := slices.Min(v.Partitions)
	for _, p := range v.Partitions {
		c.ranks[p] = rank
	}
	if len(v.Refusal) > 0 {
		t.Voters = slices.Delete(t.Voters, i, i+1)
		t.expectUnseen(v.Unseen)
		f := v.Refusal[0]
		// An earlier message of the writer took another way, and may not have arrived there yet.
		c.failed(t, &f, m.From != c.self && (f.Code == wire.CodeConflict || f.Code == wire.CodeNoObject), out)
		return
	}
	t.Voters[i].State, t.Voters[i].Answered = m.From, true
	t.Prepare.After = max(t.Prepare.After, uint32(rank)+1)
	t.left = slices.DeleteFunc(t.left, covers)
	t.votes = append(t.votes, v)
	switch needed, unwritable := t.needsRecord(); {
	case needed && unwritable != wire.CodeOK:
		c.refuse(t, refused(unwritable, "the database has to accept the handler's changes first"), out)
	case len(t.left) > 0:
		c.prepareNext(t, false, out)
	case len(t.awaited()) > 0:
	case t.Prepare.Recorded:
		c.submit(t, out)
	default:
		c.walk(t, out)
	}
}

// needsRecord reports whether the database has to decide about a bundle, as far as the votes tell, and why it cannot now.
func (t *transaction) needsRecord() (needed bool, unwritable wire.Code) {
	stores, needed := 0, len(t.Prepare.Bundle.Rows) > 0
	for _, v := range t.votes {
		if v.Stores {
			stores++
		}
		needed, unwritable = needed || v.Unique || stores > 1, cmp.Or(unwritable, v.Unwritable)
	}
	return needed, unwritable
}

// awaited returns the participants that have not answered the last message.
func (t *transaction) awaited() (to []do.Channel) {
	for _, v := range t.Voters {
		if !v.Answered {
			to = append(to, do.ObjectChannel(v.DO))
		}
	}
	return to
}

// awaitAll is awaited after a message to all participants.
func (t *transaction) awaitAll() []do.Channel {
	for i := range t.Voters {
		t.Voters[i].Answered = false
	}
	return t.awaited()
}

// plan returns the moves of a transaction in all States, in the order of their steps, or nil.
func (c *coordinator) plan(t *transaction) *pendingMove {
	return c.participant.plan(attempt{c.self, t.Prepare.Context})
}

// walk checks the ancestors above the moves of a bundle whose participants are prepared.
func (c *coordinator) walk(t *transaction, out *wire.Outbox) {
	c.enter(t, walking, t.deadline)
	plan := c.plan(t)
	if plan == nil {
		c.walked(t.Prepare.Context, nil, out)
		return
	}
	for _, v := range t.votes {
		for n, step := range v.Moves {
			i, ok := slices.BinarySearchFunc(plan.moves, int(step), func(mv planned, step int) int { return mv.step - step })
			if ok && n < len(v.Classes) {
				plan.moves[i].walk, plan.moves[i].class = true, v.Classes[n]
			}
		}
	}
	c.moves.advance(plan, out)
}

// walked decides about a bundle whose moves were checked, or has its participants prepare for the decision of the database.
func (c *coordinator) walked(context uint32, refusal *wire.Failed, out *wire.Outbox) {
	t := c.open[context]
	if t == nil || t.phase != walking {
		return
	}
	switch needed, _ := t.needsRecord(); {
	case refusal != nil:
		c.failed(t, refusal, false, out)
	case !c.participant.intact(attempt{c.self, context}): // the calls of its objects have their answer
		c.refuse(t, refused(wire.CodeGone, ""), out)
	case needed:
		t.Prepare.Recorded = true
		c.enter(t, flushing, t.deadline)
		c.post.send(&wire.Prepare{Context: context, Recorded: true, Held: true}, out, t.awaitAll()...)
	default:
		c.commit(t, nil, out)
	}
}

// writeOrder lets a row take the unique value that another one gives up in the same transaction.
var writeOrder = [...]int{
	wire.DBWriteDelete: 0, wire.DBWriteErase: 0,
	wire.DBWriteSet:    1,
	wire.DBWriteCreate: 2, wire.DBWritePut: 2, wire.DBWriteEnsure: 2,
}

// submit sends the rows to the database. From now on only the outcome record tells what is decided.
func (c *coordinator) submit(t *transaction, out *wire.Outbox) {
	p := &t.Prepare
	b := &wire.DBCommit{Context: p.Context, Tx: p.Tx, Writer: p.Writer, Parts: partsToWrite(p)}
	for _, v := range t.votes {
		b.Writes = append(b.Writes, v.Writes...)
		b.Notes = append(b.Notes, v.Notes...)
	}
	involveParts(b.Notes, p)
	slices.SortStableFunc(b.Writes, func(x, y wire.DBWrite) int { return writeOrder[x.Kind] - writeOrder[y.Kind] })
	for _, part := range b.Parts {
		i := slices.IndexFunc(t.votes, func(v *wire.Vote) bool { return slices.Contains(v.Partitions, part.DO.Partition()) })
		b.Epochs = append(b.Epochs, t.votes[i].Epoch)
	}
	t.awaitAll()
	c.enter(t, committing, c.now+int64(c.cfg.AnswerTimeout))
	out.SendTo(database, c.self, b)
}

// partsToWrite returns the parts of a DBTransact without those whose rows it removes. The database takes each row only
// once, and a removal compares the version of the whole row.
func partsToWrite(p *wire.Prepare) []wire.DBPart {
	if len(p.Parts) == 0 || len(p.Bundle.Rows) == 0 {
		return p.Parts
	}

	removed := make(map[do.ID]bool, len(p.Bundle.Rows))
	for _, row := range p.Bundle.Rows {
		removed[row.DO] = row.Kind == wire.DBWriteDelete
	}
	return slices.DeleteFunc(slices.Clone(p.Parts), func(part wire.DBPart) bool { return removed[part.DO] })
}

// databaseAnswered handles an answer to DBCommit or DBOutcome. It returns false if no transaction waits for it.
func (c *coordinator) databaseAnswered(b wire.Body, out *wire.Outbox) bool {
	t := c.open[b.Facts().Context]
	if t == nil || t.phase != committing {
		return false
	}
	switch b := b.(type) {
	case *wire.DBCommitted:
		if len(b.Rows) == 0 && receipt.Is(t.Prepare.Tx) { // two operators must not both count the object
			t.Code = wire.CodeExists
		}
		c.commit(t, b.Rows, out)
	case *wire.DBDecided:
		if b.Committed {
			c.commit(t, nil, out)
		} else if f := refused(wire.CodeTimeout, "the database did not commit it"); t.isBundle() {
			c.failed(t, f, true, out)
		} else { // the outcome record bars another attempt
			c.refuse(t, f, out)
		}
	case *wire.Failed:
		switch f := *b; {
		case f.Of == wire.TypeDBOutcome:
			c.enter(t, committing, c.now+askAgain)
		case f.Code == wire.CodeUnknown:
			c.askOutcome(t, out)
		case (f.Code == wire.CodeNoObject || f.Code == wire.CodeConflict) &&
			slices.ContainsFunc(t.Prepare.Bundle.Rows, func(row wire.DBWrite) bool { return row.DO == f.DO }):
			c.refuse(t, &wire.Failed{DO: f.DO, Code: wire.CodeConflict, Text: "a row that the handler removes was changed or removed since it was read"}, out)
		default:
			c.failed(t, &f, f.Code == wire.CodeEpoch, out) // a participant has moved or died since its vote
		}
	}
	return true
}

// commit tells the participants to do their parts. From now on the transaction is completed, whichever of them dies.
func (c *coordinator) commit(t *transaction, rows []wire.DBRow, out *wire.Outbox) {
	if !t.Prepare.Recorded {
		t.awaitAll()
	}
	b := &t.Prepare.Bundle
	t.calls = c.calls.take(b.Ops)
	if own := c.participant.open[attempt{c.self, t.Prepare.Context}]; own != nil {
		t.confirms = own.confirms
	}
	t.findWithdrawals(rows)
	c.tell(t, rows, out)
	c.births.add(b.Ops)
	for _, ai := range t.Died {
		c.births.aiGone(ai, out)
	}
	c.finish(t, out)
}

// tell sends the decision to commit to the participants that have not answered it.
func (c *coordinator) tell(t *transaction, rows []wire.DBRow, out *wire.Outbox) {
	p := &t.Prepare
	d := &wire.Decision{Context: p.Context, DO: p.Bundle.DO, Committed: true, Rows: rows}
	if t.awaitsRows() {
		d.Await = bundleObjects(&p.Bundle)
	}
	if told := c.tellFirst(t, d, out); told {
		return
	}

	c.enter(t, applying, c.now+int64(c.cfg.AnswerTimeout))
	c.post.send(d, out, t.awaited()...)
}

// awaitsRows reports whether the answer has to wait for rows that are written after the decision.
func (t *transaction) awaitsRows() bool { return t.Prepare.Bundle.Durable && !t.Prepare.Recorded }

// applied handles DecisionDone. A participant may have read the outcome record before the coordinator has.
func (c *coordinator) applied(m *wire.Message, b *wire.DecisionDone, out *wire.Outbox) {
	t := c.open[b.Context]
	if t == nil || t.phase < committing {
		return
	}
	c.note(t.Prepare.Bundle.DO)
	t.Changed = append(t.Changed, b.Changed...)
	if t.Code == wire.CodeOK {
		t.Code, t.Text = b.Code, b.Text
	}
	for i, v := range t.Voters {
		if slices.Contains(b.DOs, v.DO) && !b.More {
			if v.State != m.From {
				t.voterDied(i)
			}
			t.Voters[i].Answered = true
		}
	}
	c.withdrawn(t, b, out)
	c.finish(t, out)
}

// finish answers a committed transaction once all participants have done their parts, so that the answer follows the effects.
func (c *coordinator) finish(t *transaction, out *wire.Outbox) {
	if t.phase != applying || len(t.awaited()) > 0 {
		return
	}
	c.forget(t)
	b, calls := &t.Prepare.Bundle, t.calls
	for i := range b.Ops {
		if b.Ops[i].Kind == wire.OpReply {
			c.calls.reply(calls[0], &b.Ops[i], c.unwritten(t, &b.Ops[i]), out)
			calls = calls[1:]
		}
	}
	switch r := t.asker(); {
	case t.Code != wire.CodeOK:
		_ = c.answerFailed(t, refused(t.Code, t.Text), out)
	case t.isBundle():
		c.answerBundle(t, out)
	default:
		r.Done(database, out)
	}
}

// unwritten returns the rows of this State for which a reply of a committed bundle has to wait. The AI itself waits for
// those of other States, and sends its reply afterwards.
func (c *coordinator) unwritten(t *transaction, reply *wire.Op) (writers []*rowWriter) {
	if !t.confirms || t.Prepare.Recorded || reply.Reply.Code != wire.CodeOK {
		return nil
	}

	for _, id := range bundleObjects(&t.Prepare.Bundle) {
		writers = append(writers, c.participant.rows.all[id])
	}
	return writers
}

// answerBundle answers a committed bundle with the versions that it has given its objects. Others may have changed them
// since, while another participant was still at work.
func (c *coordinator) answerBundle(t *transaction, out *wire.Outbox) {
	r, id := t.asker(), t.Prepare.Bundle.DO
	d := r.Done(c.speaker(id), out)
	if o := cmp.Or(c.world.objects[id], t.about); o != nil {
		d.Version, d.Now = o.version(), o.serial
	}

	for _, changed := range t.Changed {
		if changed.DO == id {
			d.Version = changed.Version
		} else {
			d.Others = append(d.Others, changed)
		}
	}
}

// failed ends an attempt of which nothing was done. Another one follows if the reason passes by itself, and up to two more with perhaps.
// The delay grows, and differs between transactions, so that two that are in each other's way do not meet again.
func (c *coordinator) failed(t *transaction, why *wire.Failed, perhaps bool, out *wire.Outbox) {
	again := why.Code == wire.CodeNotReady || why.Text == wire.NoDatabaseRole || perhaps && t.tries < 3
	if again && c.now < t.deadline {
		c.abort(t, out)
		wait := int64(time.Millisecond) << min(t.tries, 6)
		c.enter(t, backingOff, c.now+wait/2+int64(c.hash(t.Prepare.Context)>>8%uint64(wait/2)))
		return
	}
	if why.Code == wire.CodeNotReady {
		why.Code = wire.CodeTimeout
	}
	c.refuse(t, why, out)
}

// abort has the participants release their objects.
func (c *coordinator) abort(t *transaction, out *wire.Outbox) {
	c.post.send(&wire.Decision{Context: t.Prepare.Context, DO: t.Prepare.Bundle.DO}, out, t.awaitAll()...)
	if plan := c.plan(t); plan != nil && t.phase >= walking {
		c.moves.withdraw(plan.moves, out)
	}
	t.Voters, t.Died = nil, nil
}

// refuse ends a transaction of which nothing was done.
func (c *coordinator) refuse(t *transaction, why *wire.Failed, out *wire.Outbox) {
	c.abort(t, out)
	c.forget(t)
	_ = c.answerFailed(t, why, out)
}

func (c *coordinator) forget(t *transaction) {
	delete(c.open, t.Prepare.Context)
	c.due.Remove(t)
	c.note(t.Prepare.Bundle.DO)
}

func (t *transaction) asker() request {
	p := &t.Prepare
	if t.isBundle() {
		return request{From: p.Writer, Context: t.Asked, Of: p.Bundle.Type(), DO: p.Bundle.DO}
	}
	return request{From: p.Writer, Context: t.Asked, Of: wire.TypeDBTransact, DO: p.Tx}
}

// answerFailed answers with an error. A DBTransact is answered in the name of the database role, to which it may have been sent.
func (c *coordinator) answerFailed(t *transaction, f *wire.Failed, out *wire.Outbox) error {
	r := t.asker()
	if t.isBundle() {
		return c.failWith(r, f, out)
	}
	c.counters.Refused++
	return r.Refuse(f, role, database, out)
}

// objectsOf returns the objects of a transaction, each once.
func objectsOf(p *wire.Prepare) []do.ID {
	if len(p.Parts) == 0 {
		return bundleObjects(&p.Bundle)
	}
	ids := make([]do.ID, len(p.Parts))
	for i := range p.Parts {
		ids[i] = p.Parts[i].DO
	}
	if len(p.Bundle.Rows) == 0 {
		return ids
	}

	named := make(map[do.ID]bool, len(ids)+len(p.Bundle.Rows))
	for _, id := range ids {
		named[id] = true
	}
	for _, row := range p.Bundle.Rows {
		if !named[row.DO] {
			ids = append(ids, row.DO)
			named[row.DO] = true
		}
	}
	return ids
}

// onePerPartition returns the first of the objects in each partition.
func onePerPartition(ids []do.ID) (first []do.ID) {
	for _, id := range ids {
		if !slices.ContainsFunc(first, func(o do.ID) bool { return o.Partition() == id.Partition() }) {
			first = append(first, id)
		}
	}
	return first
}

// loopback sends the messages of the two-phase commit. Those for this State are handled before the end of the Step, so a coordinator
// treats the participant in its own State like any other.
type loopback struct {
	world *world
	local []wire.Message
}

// send sends a message to some channels, of objects or of States.
func (l *loopback) send(body wire.Body, out *wire.Outbox, to ...do.Channel) {
	self := l.world.self
	var here, elsewhere []do.Channel
	for _, c := range to {
		if c == self || c.Kind == do.KindObject && l.world.mine(c.ID) {
			here = append(here, c)
		} else {
			elsewhere = append(elsewhere, c)
		}
	}
	if len(here) > 0 {
		l.local = append(l.local, wire.Message{To: here, From: self, Body: body})
	}
	if len(elsewhere) > 0 {
		out.Send(elsewhere, self, body)
	}
}

// next removes and returns the oldest message for this State.
func (l *loopback) next() *wire.Message {
	m := l.local[0]
	if len(l.local) > 16 { // moving all of a long list each time would be quadratic
		l.local = l.local[1:]
	} else {
		l.local = slices.Delete(l.local, 0, 1)
	}
	return &m
}

// addressed returns the recipients of a message that are objects of this State.
func (w *world) addressed(m *wire.Message) (ids []do.ID) {
	for _, to := range m.To {
		if to.Kind == do.KindObject && w.mine(to.ID) {
			ids = append(ids, to.ID)
		}
	}
	return ids
}
