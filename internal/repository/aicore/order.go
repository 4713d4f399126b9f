package aicore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// What a handler of an AI did is visible here at once, although its State may yet refuse it. The next handler runs all the same, and
// its write follows the unanswered writes that concern it:
//
//   - those that change an object that it used;
//   - those whose handlers read an object that it changes;
//   - those that move or delete an object above one that it changes, and those below one that it moves or deletes;
//   - those that have made a player a listener of one of its events.
//
// Within a shard the write is sent at once and names them (wire.Bundle.After), and the State keeps the order. Otherwise it is queued here
// until they are answered. So writes wait, not handlers, and what a write waits for is fixed when it is made: none starves.
//
// If a write is refused, so are all that depend on it, directly or not. They are undone together, and their handlers run again in
// their order. A write that is refused in the queue keeps its place there, because its followers follow earlier writes only through it.
// A write that waits for long may be withdrawn: see withdraw.go.

// openWrites are the unanswered writes that concern an object without changing it, or in a special way. All lists are in order.
type openWrites struct {
	readers []*Write // their handlers have read it
	below   []*Write // they change something below it
	moves   []*Write // they give it another parent, or delete it
	visited uint64   // by the walk upwards with this number

	secretEvents []*Write // they have secret events of it, or of something below it

	inLaneBelow laneSeq             // no later set in the lane changes something below it
	bookedBelow map[*Write]struct{} // below, for writes from the lane, which are booked in any order
}

// order is the place of a write among the others.
type order struct {
	by      *Handler // that built it on the objects that it used; nil: it only keeps its place, whatever was refused
	repeats bool     // that handler can run again
	sends   bool     // messages to others follow it
	about   *Object  // a request about this object follows it; nil: none
	reads   *Reading // a request about these rows follows it; nil: none
	probes  bool     // it only asks a State whether earlier writes were applied

	restarts   bool  // a refusal runs the handler again. Unlike repeats, that holds after a query, too
	expires    int64 // the deadline of the call that it is all of; 0: none
	releasedAt int64 // when it has left the queue
	excused    int64 // of the time since it was sent, what does not count as its age: see sweep
	putsOff    bool  // withdrawn handlers wait for its answer

	spreads   bool           // it takes a two-phase commit: it changes objects of several shards, or inserts or removes rows
	After     []wire.Earlier // the writes that it names
	queued    bool           // it is neither sent nor refused
	waits     int            // for how many earlier writes it waits, even after it was refused
	Send      func()         // sends it, if it is queued
	followers []follower
	grants    []grant       // the writes on which its listeners' rights rest
	listed    []*[]*Write   // the lists of openWrites that have it
	bookedIn  []*openWrites // those whose bookedBelow has it
	doomed    bool          // it is being refused with an earlier one
}

// earlier is a write that another one follows.
type earlier struct {
	*Write
	depends bool // the later one is refused if this one is
	behind  bool // both are addressed to one object, which keeps them in order
	grants  bool // it has made somebody a listener of the later one
}

// follower is a write that follows another one.
type follower struct {
	*Write
	depends bool
	named   bool // it names the other one to their State
	waits   bool // it is queued until the other one is sent
	answer  bool // or even until that is answered
}

// maxQueued is how many writes may be queued. Handlers with more are refused.
const maxQueued = 16 << 10

// Queued reports whether the write has to wait for earlier ones. SendWrite then sets Send, and does not send it.
func (w *Write) Queued() bool { return w.queued }

// Spreads reports whether the write takes a two-phase commit.
func (w *Write) Spreads() bool { return w.spreads }

func (o *Object) openWrites() *openWrites {
	if o.open == nil {
		o.open = new(openWrites)
	}
	return o.open
}

// Reparents reports whether the op gives its object another parent, or takes it out of the world.
func (p *Op) Reparents() bool {
	return p.Kind == OpDelete || p.Kind == OpLeave || p.Kind == OpMove && p.To.Parent != p.from.Parent
}

// leavesOtherShard reports whether the op takes a persistent object out of one in another shard, which the database decides.
func (p *Op) leavesOtherShard() bool {
	o, parent := p.Object, cmp.Or(p.from.Parent, p.Object.At.Parent)
	return p.Reparents() && o.Class.Traits().Persistent && !parent.IsZero() && !parent.IsWellKnown() && o.s.Shards.Of(parent) != o.s.Shards.Of(o.ID)
}

// changesTree reports whether the write creates, moves or deletes something.
func (w *Write) changesTree() bool {
	return w.has(OpCreate) || w.has(OpMove) || w.has(OpDelete) || w.has(OpLeave)
}

// fleeting reports whether the write only has values and events of a tick. These are no transaction, and nothing depends on them.
func (w *Write) fleeting() bool { return w.tick != nil && w.by == nil && !w.changesTree() }

// predecessors collects the writes that a new one follows.
type predecessors struct {
	w    *Write
	list []earlier
}

// add adds a write. used says that the new one was built on it.
func (ps *predecessors) add(x *Write, used bool) {
	w := ps.w
	// A handler that cannot run again fails only for what it is about to do.
	depends := w.by != nil && !x.fleeting() && (len(x.Ops) > 0 || x.by != nil) &&
		(w.repeats || used && (len(w.Ops) > 0 || w.sends))
	ps.list = append(ps.list, earlier{Write: x, depends: depends})
}

// writers adds the writes that change an object, back to the last one that depends on those before it, and returns its number.
func (ps *predecessors) writers(o *Object, changes bool) (since uint64) {
	if changes || o.inLane != 0 { // to read an object is no reason for its report
		o.s.lane.book(o)
	}
	for _, x := range slices.Backward(o.Unanswered) {
		if !changes && (len(x.Ops) == 0 || x.fleeting()) {
			continue
		}
		ps.add(x, !o.Gone) // the last handler of an object has no later chance
		ps.list[len(ps.list)-1].behind = changes
		if x.by != nil && len(x.Ops) > 0 {
			return x.number
		}
	}
	return 0
}

// changes adds what a change of an object follows.
func (ps *predecessors) changes(o *Object) {
	since := ps.writers(o, true)
	if o.open == nil || ps.w.by == nil {
		return
	}
	for _, x := range slices.Backward(o.open.readers) {
		if x.number < since {
			return
		}
		ps.add(x, false)
	}
}

// below adds what a move or deletion of an object follows.
func (ps *predecessors) below(o *Object) {
	if o.s.lane.bookBelow(o); o.open != nil {
		for _, x := range o.open.below {
			ps.add(x, x.changesTree())
		}
		for x := range o.open.bookedBelow { // distinct sorts them
			ps.add(x, false)
		}
	}
}

// above adds the moves and deletions of an object, which is above one that the write concerns.
func (ps *predecessors) above(o *Object) {
	for _, x := range o.open.moves {
		ps.add(x, true)
	}
}

// distinct returns each write once, in order.
func (ps *predecessors) distinct() []earlier {
	slices.SortFunc(ps.list, func(a, b earlier) int { return cmp.Compare(a.number, b.number) })
	out := ps.list[:0]
	for _, e := range ps.list {
		if n := len(out) - 1; n >= 0 && out[n].Write == e.Write {
			out[n].depends, out[n].behind = out[n].depends || e.depends, out[n].behind || e.behind
			out[n].grants = out[n].grants || e.grants
		} else {
			out = append(out, e)
		}
	}
	return out
}

// upwards calls fn for an object and those above it, as far as they are here and the present walk has not visited them.
func (ws *writes) upwards(id do.ID, fn func(*Object)) {
	for o := ws.s.Objects[id]; o != nil && o.openWrites().visited != ws.walks; o = ws.s.Objects[o.At.Parent] {
		o.open.visited = ws.walks
		fn(o)
	}
}

// ancestors calls fn once for each object that is above one that the write changes, before or after it.
func (ws *writes) ancestors(w *Write, fn func(*Object)) {
	ws.walks++
	for i := range w.Ops {
		p := &w.Ops[i]
		ws.upwards(p.Object.At.Parent, fn)
		if p.Kind == OpMove {
			ws.upwards(p.from.Parent, fn)
			ws.upwards(p.To.Parent, fn)
		}
	}
}

// predecessorsOf returns the writes that a new one follows. The result is valid until the next call.
func (ws *writes) predecessorsOf(w *Write) []earlier {
	ws.s.loans.report(w.Commit)
	ws.s.loans.report(w.about)

	ps := predecessors{w: w, list: ws.scratch[:0]}
	w.eachObject(func(o *Object, p *Op) {
		ps.changes(o)
		if p != nil && p.Reparents() {
			ps.below(o)
		}
	})
	if w.Commit != nil {
		ps.writers(w.Commit, false)
	}
	ws.ancestors(w, ps.above)
	for i := range w.Ops {
		for _, x := range ws.eventsRevealedBy(&w.Ops[i]) {
			ps.list = append(ps.list, earlier{Write: x})
		}
	}
	ps.followGrants()
	if w.about != nil {
		ps.writers(w.about, false)
		ps.below(w.about)
	}
	if w.reads != nil {
		ps.rowWrites(ws.rows, w.reads)
	}
	if !ws.s.Shards.answered && w.reads != nil && w.reads.Shards {
		ps.list = append(ps.list, earlier{Write: ws.handshake()})
	}
	if a := w.by; a != nil && a.tick == nil {
		for o := range a.involved() {
			ps.writers(o, false)
		}
		for _, o := range a.builtOn {
			ps.writers(o, false)
			ws.upwards(o.ID, ps.above)
		}
	}
	ws.scratch = ps.list
	return ps.distinct()
}

// enlist lets later writes find a new one.
func (ws *writes) enlist(w *Write) {
	add := func(list *[]*Write) {
		if n := len(*list); n == 0 || (*list)[n-1] != w {
			*list, w.listed = append(*list, w), append(w.listed, list)
		}
	}
	ws.ancestors(w, func(o *Object) { add(&o.open.below) })
	ws.listEvents(w, add)
	for i := range w.Ops {
		if p := &w.Ops[i]; p.Reparents() {
			add(&p.Object.openWrites().moves)
		}
	}
	// Others pass a handler that only reads, until it has had to run again.
	if a := w.by; a != nil && a.tick == nil && (w.Lead() != nil || a.retries.total > 0) {
		for o := range a.involved() {
			if n := len(o.Unanswered); n == 0 || o.Unanswered[n-1] != w {
				add(&o.openWrites().readers)
			}
		}
	}
}

// placeOf returns where a write is or belongs in a list that is in order.
func placeOf(list []*Write, w *Write) int {
	i, _ := slices.BinarySearchFunc(list, w.number, func(x *Write, n uint64) int { return cmp.Compare(x.number, n) })
	return i
}

// without removes a write from a list that is in order.
func without(list []*Write, w *Write) []*Write {
	i := placeOf(list, w)
	if i >= len(list)/2 {
		return slices.Delete(list, i, i+1)
	}
	copy(list[1:], list[:i]) // writes are answered in about their order, and there may be thousands behind this one
	list[0] = nil
	return list[1:]
}

// sameShard reports whether one State has all objects of both writes.
func (ws *writes) sameShard(w, x *Write) bool {
	a, b := w.Lead(), x.Lead()
	return a != nil && b != nil && !w.spreads && !x.spreads && ws.s.Shards.Of(a.ID) == ws.s.Shards.Of(b.ID)
}

// follow makes a new write follow earlier ones.
func (ws *writes) follow(w *Write, list []earlier) {
	lead, inDoubt := w.Lead(), false
	w.spreads = w.spreads || ws.mayHaveChildrenElsewhere(w)
	w.eachObject(func(o *Object, p *Op) {
		w.spreads = w.spreads || p != nil && (p.isRow() || p.leavesOtherShard()) || ws.s.Shards.Of(o.ID) != ws.s.Shards.Of(lead.ID)
		inDoubt = inDoubt || o.Doubt != nil && o.Doubt.writes // they build on a refused write, and do not name it
	})
	var commits []earlier
	for _, e := range list {
		f := follower{Write: w, depends: e.depends}
		switch {
		case e.grants && !e.depends: // the answer decides who listens
			f.waits, f.answer = true, true
		case ws.sameShard(w, e.Write) && !(inDoubt && w.by != nil) &&
			!(w.by != nil && ws.locked(e.Lead()) && w.usesSeveral()): // what waits in the State cannot be withdrawn
			if f.named = e.depends || !e.behind; f.named {
				w.After = append(w.After, wire.Earlier{DO: e.Lead().ID})
				if e.depends {
					w.After[len(w.After)-1].Context = e.Context
				}
			}
			f.waits = e.Queued()
		case e.Commit != nil && !e.spreads:
			commits = append(commits, e)
			continue
		default:
			f.waits, f.answer = true, true
		}
		e.addFollower(f)
	}
	for len(commits) > 0 {
		commits = ws.probe(w, commits)
	}
}

func (w *Write) addFollower(f follower) {
	if f.waits {
		f.Write.waits++
		f.queued = true
	}
	if f.waits || f.depends {
		w.followers = append(w.followers, f)
	}
}

// probe asks the State of the first commit whether it has applied those that it has, and queues w for the answer. Their own answers wait
// for the database. It returns the commits of other States.
func (ws *writes) probe(w *Write, commits []earlier) (rest []earlier) {
	p := &Write{Owner: commits[0].Lead(), Waited: true, order: order{probes: true}}
	var here []earlier
	depends := false
	for _, e := range commits {
		if !ws.sameShard(p, e.Write) {
			rest = append(rest, e)
			continue
		}
		e.behind, depends = false, depends || e.depends
		here = append(here, e)
	}
	p.addFollower(follower{Write: w, depends: depends, waits: true, answer: true})
	ws.follow(p, here)
	ws.post(p)
	return rest
}

// release lets the followers of a write go on that wait for it to be sent, or to be answered if it is settled.
func (ws *writes) release(w *Write) {
	for next := []*Write{w}; len(next) > 0; next = next[1:] {
		x := next[0]
		for i := range x.followers {
			if f := &x.followers[i]; f.waits && (!f.answer || x.Settled) && ws.letGo(f) {
				next = append(next, f.Write)
			}
		}
	}
}

// letGo ends one wait of a follower. It reports whether that is now out of the way of its own followers, and has to release them.
func (ws *writes) letGo(f *follower) bool {
	w := f.Write
	f.waits = false
	if w.waits--; w.waits > 0 || w.doomed && !w.Settled {
		return false
	}
	if w.Settled {
		return true
	}
	ws.dequeue(w)
	switch {
	case w.Lead() == nil:
		ws.s.Requests.Remove(w.Context)
		ws.Settle(w, nil)
	case w.outlived():
		ws.Refuse(w, Refusal{Err: errOtherLife})
	case !ws.dropExpired(w):
		w.Delivery, w.releasedAt = ws.s.Delivery(w.Lead().Channel()), ws.s.Now()
		w.Send()
		return true
	}
	return false
}

// outlived reports whether an object that the write changes has gone, and another one has its ID. The State would change that one.
func (w *Write) outlived() bool {
	return slices.ContainsFunc(w.Ops, func(p Op) bool {
		now := p.Object.s.Objects[p.Object.ID]
		return p.Object.Gone && now != nil && now != p.Object
	})
}

// dequeue ends the time for which a write is queued.
func (ws *writes) dequeue(w *Write) {
	if w.Queued() {
		w.queued = false
		ws.queued--
		if w.by != nil {
			w.by.setBusy(false)
		}
	}
}

// SendQueued sends the queued writes that depend on nothing, since there will be no more answers.
func (ws *writes) SendQueued() {
	for _, w := range repository.RequestsOf[*Write](&ws.s.Requests) {
		if w.Queued() && w.by == nil && !w.probes && w.Lead() != nil {
			ws.dequeue(w)
			w.Delivery = ws.s.Delivery(w.Lead().Channel())
			w.Send()
			w.Send = func() {}
		}
	}
}

// errEarlier is the refusal of a write that was built on a refused one.
var errEarlier = clusterError{&wire.Error{Code: wire.CodeConflict, Text: wire.EarlierRefused}}

// errOtherLife is the refusal of a write whose object was deleted and created again while the write was queued.
var errOtherLife = clusterError{&wire.Error{Code: wire.CodeGone}}

// errTooManyQueued is the refusal of a handler while other shards are far behind.
var errTooManyQueued = &wire.Error{
	Code: wire.CodeOverload, Text: fmt.Sprintf("too many changes wait for earlier ones in other shards: the limit is %d", maxQueued),
}

// builtOnRefused reports whether a write was refused only because an earlier one was.
func builtOnRefused(err error) bool {
	e, ok := errors.AsType[*wire.Error](err)
	return ok && e.Text == wire.EarlierRefused
}

// notApplied reports whether a refusal is certain to have come before the State applied the write, and so before it handled any that
// names this one. A commit can also fail afterwards.
func (w *Write) notApplied(err error) bool {
	early := []wire.Code{wire.CodeConflict, wire.CodeNoObject, wire.CodeGone, wire.CodeFull, wire.CodeExists}
	if w.Commit != nil {
		early = early[:1]
	}
	return slices.ContainsFunc(early, func(c wire.Code) bool { return errors.Is(err, c) })
}

// dependents returns the writes that fail with a refused one, in order. Those that were sent are among them only if their State is
// certain to refuse them; otherwise their answers tell.
func (w *Write) dependents(certain bool) (list []*Write) {
	add := func(x *Write, certain bool) {
		for _, f := range x.followers {
			if f.depends && !f.doomed && !f.Settled && (f.Queued() || f.named && certain) {
				f.doomed, list = true, append(list, f.Write)
			}
		}
	}
	add(w, certain)
	for i := 0; i < len(list); i++ {
		add(list[i], true)
	}
	slices.SortFunc(list, func(a, b *Write) int { return cmp.Compare(a.number, b.number) })
	return list
}
