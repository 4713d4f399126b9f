package messagedirector

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// gate knows which senders have to wait: those that send to an inbox past its high-water mark. These are the participant that
// routes the messages and the session or AI process that they come from, which may be on another node. All others continue.
type gate struct {
	some atomic.Bool   // somebody is held: otherwise nobody needs the lock
	free chan struct{} // always closed

	mu sync.Mutex
	// Guarded by mu.
	held   map[any]int             // the number of holds by do.Channel, *Member or everybody
	open   chan struct{}           // closed and replaced when some senders may continue
	untold map[do.Channel]struct{} // channels whose nodes have to be told whether they are held
}

// everybody is held when the senders are not known.
type everybody struct{}

func newGate() *gate {
	g := &gate{held: map[any]int{}, free: make(chan struct{}), open: make(chan struct{}), untold: map[do.Channel]struct{}{}}
	close(g.free)
	return g
}

// holds are the senders that are held because of one inbox or one peer.
type holds map[any]struct{}

// add holds a sender.
func (g *gate) add(h *holds, who any) {
	if _, ok := (*h)[who]; ok {
		return
	}
	if *h == nil {
		*h = holds{}
	}
	(*h)[who] = struct{}{}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held[who]++
	g.some.Store(true)
}

// hold holds the sender of a message.
func (g *gate) hold(h *holds, m *wire.Message, from *Member) {
	if from != nil {
		g.add(h, from)
	}
	if k := m.From.Kind; k != do.KindSession && k != do.KindAI {
		return // nobody waits for these
	}
	if _, ok := (*h)[m.From]; !ok {
		g.add(h, m.From)
		g.tell(m.From)
	}
}

// release releases some senders, or all if none are given.
func (g *gate) release(h *holds, some ...any) {
	if len(some) == 0 {
		for who := range *h {
			some = append(some, who)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, who := range some {
		if _, ok := (*h)[who]; !ok {
			continue
		}
		delete(*h, who)
		if g.held[who]--; g.held[who] == 0 {
			delete(g.held, who)
		}
		if c, ok := who.(do.Channel); ok {
			g.untold[c] = struct{}{}
		}
	}
	g.some.Store(len(g.held) > 0)
	close(g.open)
	g.open = make(chan struct{})
}

// hear applies what a peer says about senders to its inboxes.
func (g *gate) hear(h *holds, b *wire.BusCredit) {
	for _, c := range b.Hold {
		g.add(h, c)
	}
	for _, c := range b.Free {
		g.release(h, c)
	}
}

// tell notes that the node of a channel has to be told whether it is held.
func (g *gate) tell(c do.Channel) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.untold[c] = struct{}{}
}

// news returns the channels whose nodes have to be told something, and forgets them.
func (g *gate) news() (held, free []do.Channel) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for c := range g.untold {
		if g.held[c] > 0 {
			held = append(held, c)
		} else {
			free = append(free, c)
		}
	}
	clear(g.untold)
	slices.SortFunc(held, do.Channel.Compare)
	slices.SortFunc(free, do.Channel.Compare)
	return held, free
}

// credit returns a channel that is closed when the senders may continue or should ask again.
func (g *gate) credit(who ...any) <-chan struct{} {
	if !g.some.Load() {
		return g.free
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held[everybody{}] > 0 || slices.ContainsFunc(who, func(w any) bool { return g.held[w] > 0 }) {
		return g.open
	}
	return g.free
}

// holds reports whether one of the senders is held.
func (g *gate) holds(who ...any) bool { return g.credit(who...) != g.free }

// wait returns when the senders may continue, or with the error of ctx.
func (g *gate) wait(ctx context.Context, who ...any) error {
	for {
		credit := g.credit(who...)
		select {
		case <-credit:
			if credit == g.free {
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
