package messagedirector

import (
	"context"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
)

// linkWatch declares daemons and replaceable processes dead whose connection is closed, so that the next one need not wait for the end
// of a lease. The node with the registry does that. Of two other daemons that reach the registry but not each other, the one that joined
// first declares the other one dead: else nothing would pass between them, however long that lasts. It belongs to the keeper.
type linkWatch struct {
	k    *keeper
	tick *time.Ticker
	gone map[do.ID]int // for how many looks a node has had no connection
}

// A process that only lost its connection makes a new one within reconnectWait and its jitter. It has twice that. The connection
// between two daemons, and with it those of all processes behind the other one, may take daemonLooks.
const (
	linkLook    = reconnectWait
	linkLooks   = 4
	daemonLooks = 24
)

func newLinkWatch(k *keeper) *linkWatch {
	w := &linkWatch{k: k, tick: time.NewTicker(linkLook), gone: make(map[do.ID]int)}
	if k.node.serves == nil {
		w.tick.Stop()
	}
	return w
}

// linked reports whether there is a connection to a node, by way of other daemons if need be.
func (n *Node) linked(node do.ID) bool {
	return n.serves.HasSubscriber(n.subject(node))
}

// look returns ErrCut if this node is the one that is cut off.
func (w *linkWatch) look(ctx context.Context) error {
	n := w.k.node
	looks := linkLooks
	for id, rec := range w.k.records {
		if !rec.Replaceable && !rec.Daemon || rec.State != stateAlive || n.linked(id) {
			delete(w.gone, id)
			continue
		}
		if rec.Daemon {
			looks = daemonLooks
		}
		w.gone[id]++
	}
	leads, fresh := n.leadership.held(), w.k.now()-w.k.renewed <= n.config.Lease/2
	var dead []do.ID
	for id, times := range w.gone { // all nodes count, so that nobody begins anew when one of them takes the registry over
		rec := w.k.records[id]
		if leads && times > looks || !leads && fresh && rec.Daemon && rec.Epoch > w.k.own.Epoch && times > 2*daemonLooks {
			dead = append(dead, id)
		}
	}
	if len(dead) > 0 {
		if err := w.k.isolated(); err != nil {
			return err
		}
	}
	slices.SortFunc(dead, do.ID.Compare)
	for _, id := range dead {
		delete(w.gone, id)
		w.k.declareDead(ctx, w.k.records[id], true)
	}
	return nil
}
