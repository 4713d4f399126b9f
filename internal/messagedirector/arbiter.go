package messagedirector

import (
	"context"
	"sync/atomic"
	"time"
)

// Arbiter decides which daemon of a cluster keeps the registry. It is asked when a cluster begins, and when the one that has the
// registry does not answer any more.
type Arbiter interface {
	// Claim gives the registry to this daemon, with a term that is higher than all before. The term is 0 if another one has held the
	// registry within patience, unless most daemons have asked for it since. A daemon that is new knows no node, so it only gets the registry if no other daemon is alive.
	Claim(ctx context.Context, patience time.Duration, isNew bool) (term uint64, err error)
	// Hold keeps the registry. It returns false if another node has it.
	Hold(ctx context.Context, term uint64) (bool, error)
}

const (
	silence      = time.Second             // how long nobody may have heard of the registry before a daemon claims it
	patienceHeld = 1500 * time.Millisecond // how long the one that keeps it may be silent towards the arbiter
	holdEvery    = patienceHeld / 3

	// patienceBeaten is patienceHeld for a node that has lost the registry to one that it does not hear. A busy machine must not let it
	// have that back, and declare all others dead.
	patienceBeaten = 4 * patienceHeld
	arbiterLimit   = time.Second // for one question
)

// leadership says whether this node keeps the registry, and lets it do so if nobody does.
type leadership struct {
	node      *Node
	arbiter   Arbiter // nil: no other daemon can keep it
	registrar atomic.Pointer[registrar]
	unheard   atomic.Bool   // the arbiter has not answered the last time
	lostTerm  atomic.Uint64 // the last term in which this node kept the registry and lost it; 0: none
	refused   atomic.Bool   // the last claim: the arbiter hears of another node that has the registry
}

// held reports whether this node keeps the registry. It cannot be cut off from it then.
func (l *leadership) held() bool { return l.registrar.Load() != nil }

// beaten reports whether another node has taken the registry from this one, which has had no answer from it yet.
func (l *leadership) beaten() bool {
	lost := l.lostTerm.Load()
	return lost != 0 && l.node.registry.term.Load() <= lost
}

// claim makes this node the one with the registry, if it serves a bus and no other node has it. known are the records that it
// has heard of, nil if it is new.
func (l *leadership) claim(ctx context.Context, known []*record) error {
	n := l.node
	if n.serves == nil || !n.serves.Running() || l.held() {
		return nil
	}
	r := newRegistrar(n.leases, n.config.Cluster, uint64(time.Now().UnixNano()), known)
	if l.arbiter != nil {
		ctx, cancel := context.WithTimeout(ctx, arbiterLimit)
		defer cancel()
		patience := patienceHeld
		if l.beaten() { // this node is probably cut off, and ends soon
			patience = patienceBeaten
		}
		term, err := l.arbiter.Claim(ctx, patience, known == nil)
		l.refused.Store(err == nil && term == 0)
		if err != nil || term == 0 {
			return err
		}
		r.term, r.epoch = term, max(r.epoch, term<<32)
		r.retired = func() { l.retire(r) }
		r.graceEnds = time.Now().Add(n.config.Lease * 2 / 3) // a renewal that went to the old registrar times out, and the next is due
	}
	if err := r.start(); err != nil {
		return err
	}
	l.registrar.Store(r)
	if l.arbiter != nil {
		n.log.Info("this node keeps the registry", "term", r.term)
		n.work.Go(func() { l.hold(r) })
	}
	return nil
}

// retire notes that another node keeps the registry.
func (l *leadership) retire(r *registrar) {
	l.lostTerm.Store(r.term)
	if l.registrar.CompareAndSwap(r, nil) {
		r.stop()
		l.node.log.Warn("another node keeps the registry now", "term", r.term)
	}
}

// hold tells the arbiter that the registrar lives, as long as it does. If the arbiter cannot be reached, the registrar goes on: nobody
// else can claim the registry then.
func (l *leadership) hold(r *registrar) {
	tick := time.NewTicker(holdEvery)
	defer tick.Stop()
	for l.registrar.Load() == r && l.node.serves.Running() {
		ctx, cancel := context.WithTimeout(l.node.life, arbiterLimit)
		held, err := l.arbiter.Hold(ctx, r.term)
		cancel()
		l.unheard.Store(err != nil)
		if err == nil && !held {
			l.retire(r)
			return
		}
		select {
		case <-tick.C:
		case <-l.node.life.Done():
			return
		}
	}
}

// takeOver claims the registry if nobody has heard of it for a while.
func (k *keeper) takeOver(ctx context.Context) {
	n := k.node
	if n.leadership.arbiter == nil || n.leadership.held() || n.registry.silent() < silence {
		return
	}
	known := []*record{k.own}
	for _, rec := range k.records {
		known = append(known, rec)
	}
	if err := n.leadership.claim(ctx, known); err != nil {
		n.log.Warn("the registry has nobody who keeps it", "err", err)
	}
}
