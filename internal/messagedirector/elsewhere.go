package messagedirector

import (
	"cmp"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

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
