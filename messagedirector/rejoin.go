package messagedirector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/messagedirector/registry"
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
	if sleep.For(ctx, d) {
		return nil
	}
	return fmt.Errorf("messagedirector: join: %w", ctx.Err())
}

// elsewhere has a process find another daemon if its own one dies, or is cut off from the others. Both connections try the daemons in the same
// order, so that they lead to the same one.
type elsewhere struct {
	mu sync.Mutex
	// Guarded by mu.
	hosts []string  // host:port of the daemons, ascending
	fresh string    // replaces the servers of the join URL: see Adopt
	moved time.Time // when the process last went to another one
}

// known reports whether the bus has had several daemons.
func (e *elsewhere) known() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.hosts) > 1
}

// learn notes where the daemons are.
func (n *Node) learn(hosts []string) {
	e := &n.elsewhere
	e.mu.Lock()
	defer e.mu.Unlock()
	if slices.Equal(hosts, e.hosts) {
		return
	}
	if e.hosts = hosts; n.serves == nil { // a daemon stays with its own server
		n.setPool()
	}
}

// Adopt has the connections use the credential of a newer join URL when they next reconnect. It reports false, and changes nothing,
// unless the URL's pin proves that it is of the same cluster.
func (n *Node) Adopt(join string) bool {
	to, err := parseURL(join)
	if err != nil || !to.pinned || to.pin != n.to.pin {
		return false
	}
	n.elsewhere.mu.Lock()
	defer n.elsewhere.mu.Unlock()
	n.elsewhere.fresh = to.servers
	n.setPool()
	return true
}

// setPool tells both connections where the daemons are. Called under the mu of elsewhere.
func (n *Node) setPool() {
	servers := strings.Split(alsoAt(cmp.Or(n.elsewhere.fresh, n.to.servers), n.elsewhere.hosts), ",")
	rand.Shuffle(len(servers), func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
	for _, c := range []*nats.Conn{n.leases, n.conn} {
		_ = c.SetServerPool(servers) // an error means that the node has ended
	}
}

// Elsewhere adds the other daemons that this node knows of to a join URL of its cluster.
func (n *Node) Elsewhere(join string) string {
	n.elsewhere.mu.Lock()
	defer n.elsewhere.mu.Unlock()
	return alsoAt(join, n.elsewhere.hosts)
}

// alsoAt adds hosts to URLs with commas between them. They have the credential of the first one.
func alsoAt(urls string, hosts []string) string {
	first, _, _ := strings.Cut(urls, ",")
	u, err := url.Parse(first)
	if err != nil {
		return urls
	}
	for _, host := range hosts {
		if !strings.Contains(urls, "@"+host) {
			u.Host = host
			urls += "," + u.String()
		}
	}
	return urls
}

// goElsewhere connects a process with another daemon if there is one: its own one answers, but may be cut off from the others.
func (n *Node) goElsewhere() {
	e := &n.elsewhere
	e.mu.Lock()
	defer e.mu.Unlock()
	if n.serves != nil || len(n.conn.Servers()) < 2 || !n.leases.IsConnected() || time.Since(e.moved) < n.config.Lease/2 {
		return
	}
	e.moved = time.Now()
	for _, c := range []*nats.Conn{n.leases, n.conn} {
		_ = c.ForceReconnect() // an error means that the node has ended
	}
}
