package messagedirector

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/registry"
)

// ErrCut ends a node, with all its participants, that could not renew its lease for too long or that several other nodes did not
// answer. The process must connect again as a new node: see NodeConfig.After.
var ErrCut = registry.ErrCut

// willTime is how long messages of a will may be on their way.
const willTime = time.Second

// Down returns how long this node has not been able to renew its lease, 0 if it can.
func (n *Node) Down() time.Duration {
	since := n.down.Load()
	if since == 0 {
		return 0
	}
	return max(1, time.Since(n.director.start)-time.Duration(since))
}

// fails notes that the lease cannot be renewed.
func (n *Node) fails() { n.down.CompareAndSwap(0, max(1, int64(n.now()))) }

// reconnected has the lease renewed at once.
func (n *Node) reconnected() {
	select {
	case n.back <- struct{}{}:
	default:
	}
}

// Abandon ends the node without a goodbye when it has no connection. Its participants fail with ErrCut. Its will is run when the
// lease runs out, unless a new node takes its place.
func (n *Node) Abandon() {
	d := n.director
	d.mu.Lock()
	if n.err == nil {
		n.err = fmt.Errorf("messagedirector: node %s: %w", label(n.config.Name, n.id), ErrCut)
	}
	d.mu.Unlock()
	n.cancel()
	<-n.ended
}

// succeed makes sure that nobody runs the will of this process's former node from now on.
func (n *Node) succeed(ctx context.Context, before do.ID) error {
	for {
		rec, err := n.registry.get(ctx, before)
		switch {
		case err != nil:
			return err
		case rec == nil || rec.State == registry.Left:
			return nil
		case rec.State == registry.Alive:
			rec.State = registry.Left
			if err = n.registry.swap(ctx, rec); err == nil {
				return nil
			}
			if !errors.Is(err, errLost) {
				return err
			}
		case rec.Done:
			return pause(ctx, willTime)
		default:
			if err := pause(ctx, n.config.Lease/12); err != nil {
				return err
			}
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("messagedirector: join: %w", ctx.Err())
	}
}
