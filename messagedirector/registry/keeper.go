package registry

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
)

// Config says what a Keeper starts with.
type Config struct {
	Own     Record // as the registrar has accepted it
	Lease   time.Duration
	Arbiter bool // this is a daemon of a cluster
	// Election is the one that this daemon has won to begin a registry, which gives Own its epoch; 0: another one is the registrar.
	Election uint64
}

// Keeper is one node's part in the registry. Times are readings of a monotonic clock that is 0 at NewKeeper. It has one owner.
type Keeper struct {
	lease time.Duration
	own   *node
	nodes []*node // ascending, with own
	view  View
	now   time.Duration
	out   []Output

	term   uint64        // the highest that was heard of
	holder do.ID         // its registrar
	heard  time.Duration // when that one was heard last
	at     Position      // of the last change that nodes has
	listed bool
	stale  bool     // changes were missed
	lists  bool     // the request for all records is open
	early  []Change // came meanwhile

	asked, renewed time.Duration // when the last renewal was sent, and the last that succeeded
	failing        bool          // the last renewal got no answer
	failed         time.Duration // for how long renewals have, while this process ran
	rerouted       time.Duration // until when processes may be looking for another daemon, because theirs had no connection

	registrar
	election
	minority
}

// node is a record, and what this node has observed of it.
type node struct {
	Record
	term    uint64        // of the registrar that reported it
	busy    bool          // a request about it is open
	changed time.Duration // when the record last did
	// When it last renewed its lease, was connected, and acknowledged packets. Time in which this node could not tell counts as that.
	seen, linked, acked time.Duration
	voted               time.Duration // until when its Vote counts
	lapses              time.Duration // when its lease ends, if this daemon has replaced it as the registrar, and has not heard it since; else 0
	accused             bool          // it is to be declared dead, and the next Hold names it
	barred              time.Duration // until when it is certain that the arbiter keeps it from elections

	reprieve
}

// NewKeeper returns the keeper of a node. Its first Tick is due at once.
func NewKeeper(cfg Config) *Keeper {
	k := &Keeper{lease: cfg.Lease, own: &node{Record: cfg.Own}, stale: true, election: election{arbiter: cfg.Arbiter}}
	k.nodes = []*node{k.own}
	if cfg.Election != 0 {
		k.keep(cfg.Election << deputyBits)
		k.epoch++
		k.own.Epoch, k.grace = k.epoch, 0
	}
	return k
}

// Own returns the record of this node.
func (k *Keeper) Own() Record { return k.own.Record }

// Silent returns for how long this node has heard nothing of a registrar.
func (k *Keeper) Silent() time.Duration { return k.now - k.heard }

// Every returns how often Tick is due.
func (k *Keeper) Every() time.Duration {
	if k.own.Daemon {
		return min(k.lease/12, linkTime/4)
	}
	return k.lease / 12
}

// Tick renews the lease, judges the other nodes, and claims or holds the registry.
func (k *Keeper) Tick(now time.Duration, view View) []Output {
	k.advance(now)
	k.view = view
	k.noteMinority()
	k.noteSilence()
	k.elect()
	k.list()
	k.renew()
	k.judge()
	return k.outputs()
}

// Step handles an input.
func (k *Keeper) Step(now time.Duration, in Input) []Output {
	k.advance(now)
	switch in := in.(type) {
	case Change:
		k.follow(in)
	case Vote:
		k.count(in)
	case Result:
		k.result(in)
	case Verdict:
		k.verdict(in)
	case Reconnected:
		k.asked = now - k.lease
		k.renew()
	}
	return k.outputs()
}

func (k *Keeper) emit(o Output) { k.out = append(k.out, o) }

func (k *Keeper) outputs() (out []Output) {
	out, k.out = k.out, nil
	return out
}

// advance sets the clock. A process that was stopped has not read what came meanwhile, and holds that time against nobody.
func (k *Keeper) advance(now time.Duration) {
	passed := now - k.now
	k.now = now
	switch {
	case passed > k.lease/4:
		k.heard, k.grace = now, now+k.lease/2
		for _, n := range k.nodes {
			n.seen, n.linked, n.acked, n.lapses = now, now, now, 0
		}
	case k.failing:
		k.failed += passed
	}
}

func (k *Keeper) find(id do.ID) *node {
	if i, ok := k.search(id); ok {
		return k.nodes[i]
	}
	return nil
}

func (k *Keeper) search(id do.ID) (int, bool) {
	return slices.BinarySearchFunc(k.nodes, id, func(n *node, id do.ID) int { return n.Node.Compare(id) })
}

// ask sends a request to the registrar, which may be this node.
func (k *Keeper) ask(q Request) {
	if q.Term = k.term; k.keeps == 0 {
		k.emit(q)
		return
	}
	k.result(Result{Request: q, Answer: k.answer(q)})
}

var errOutdated = errors.New("the registrar that answers has been replaced")

func (k *Keeper) result(r Result) {
	if r.Err == nil && !k.hear(r.Answer.Position) {
		r.Err = errOutdated
	}
	if r.Request.Op == OpList {
		k.took(r)
		return
	}
	n := k.find(r.Request.Record.Node)
	if n == nil {
		return
	}
	n.busy = false
	done := r.Err == nil && !r.Answer.Lost && len(r.Answer.Records) == 1
	if done && r.Request.Op == OpSwap {
		k.apply(r.Answer.Records[0], r.Answer.Term)
	}
	switch {
	case n == k.own:
		k.tried(done, r.Err)
	case done && r.Request.Op == OpSwap && !r.Request.Record.Done:
		k.execute(n, r.Answer.Records[0])
	}
}

// hear reports whether a registrar counts. A death is final: a daemon that was cut off may win an election before it learns of its own.
func (k *Keeper) hear(p Position) bool {
	switch n := k.find(p.Registrar); {
	case n == k.own:
		if p.Term != k.keeps {
			return false
		}
	case p.Term < k.term:
		return false
	case n != nil && n.State == Dead && k.own.Daemon: // any other process may have come from the wrong side of a cut
		k.emit(Vote{k.own.Node, p.Registrar})
		return false
	case k.keeps != 0 && !k.yield(p.Term):
		return false
	}
	k.term, k.holder, k.heard = p.Term, p.Registrar, k.now
	return true
}

// follow applies a change. After a gap, or with another registrar, it reads all records again.
func (k *Keeper) follow(c Change) {
	switch {
	case c.Registrar == k.own.Node || !k.hear(c.Position):
	case k.lists:
		k.early = append(k.early, c)
	case c.Term != k.at.Term || c.Revision > k.at.Revision+1:
		k.stale = true
		k.list()
	case c.Revision > k.at.Revision:
		k.change(c)
	}
}

func (k *Keeper) change(c Change) {
	if k.at = c.Position; c.Removed {
		k.remove(c.Record.Node)
	} else {
		k.apply(c.Record, c.Term)
	}
}

func (k *Keeper) list() {
	if k.stale && !k.lists {
		k.lists = true
		k.ask(Request{Op: OpList})
	}
}

// took takes in all records.
func (k *Keeper) took(r Result) {
	early, a := k.early, r.Answer
	k.lists, k.early = false, nil
	if r.Err != nil {
		return
	}
	k.stale, k.at = false, a.Position
	for _, rec := range a.Records {
		k.apply(rec, a.Term)
	}
	for _, n := range slices.Clone(k.nodes) {
		if !slices.ContainsFunc(a.Records, func(rec Record) bool { return rec.Node == n.Node }) {
			k.remove(n.Node)
		}
	}
	if !k.listed {
		k.listed = true
		k.emit(Listed{})
	}
	for _, c := range early {
		k.follow(c)
	}
}

// apply takes in a record.
func (k *Keeper) apply(rec Record, term uint64) {
	i, known := k.search(rec.Node)
	if !known {
		k.nodes = slices.Insert(k.nodes, i, &node{linked: k.now, acked: k.now, reprieve: reprieve{inTouch: k.now}})
	}
	n := k.nodes[i]
	switch {
	case n.term == term && rec.Revision <= n.Revision:
		return
	case n == k.own && rec.State != Alive:
		k.emit(End{ErrDead})
		return
	case n.State == Dead && rec.State == Alive && !k.own.Daemon:
		// An earlier registrar was cut off from it, and so was this node. A daemon stays, and judge ends the other node.
		k.emit(End{fmt.Errorf("node %s is not dead: %w", rec.Node, ErrCut)})
		return
	}
	n.Record, n.term, n.changed, n.seen = rec, term, k.now, k.now
	if n != k.own {
		k.emit(Seen{rec})
	}
}

// remove drops a node that is not in the registry any more.
func (k *Keeper) remove(id do.ID) {
	if id == k.own.Node {
		k.emit(End{ErrDead})
	} else if i, ok := k.search(id); ok {
		k.nodes = slices.Delete(k.nodes, i, i+1)
		k.emit(Forget{id})
	}
}
