package daemon

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/link"
)

// agencies knows the agents of the cluster that players can go to.
type agencies struct {
	mu sync.Mutex
	// Guarded by mu.
	agents []Agent
	asked  time.Time // when the daemons were asked for them
}

// askAgents is how often the daemons are asked at most.
const askAgents = time.Second

// leastLoaded returns the address of the agent with the fewest sessions; ok is false if players can go to none. Whoever asks is counted as a
// session there, so that many who come at once are spread.
func (d *Daemon) leastLoaded(ctx context.Context) (address string, ok bool) {
	a := &d.agencies
	a.mu.Lock()
	defer a.mu.Unlock()
	d.refreshAgents(ctx)
	if len(a.agents) == 0 {
		return "", false
	}
	to := least(a.agents)
	to.Sessions++
	return to.Address, true
}

// refreshAgents asks the daemons for their agents, unless that was done a moment ago. The caller holds agencies.mu.
func (d *Daemon) refreshAgents(ctx context.Context) {
	a := &d.agencies
	if time.Since(a.asked) <= askAgents {
		return
	}
	a.agents = nil
	for _, one := range d.Status(context.WithoutCancel(ctx)).Daemons { // the result is shared, so one request must not cut it short
		if one.State == StateReady {
			a.agents = append(a.agents, one.Agents...)
		}
	}
	a.asked = time.Now()
}

// serveAgents is /agents: a JSON array with the URLs of all agents that take players, which may be relative to the request. A page goes on at
// one of them when its own daemon dies.
func (d *Daemon) serveAgents(w http.ResponseWriter, r *http.Request) {
	all := []string{}
	a := &d.agencies
	a.mu.Lock()
	d.refreshAgents(r.Context())
	for _, agent := range a.agents {
		all = append(all, d.wayTo(agent.Address, r))
	}
	a.mu.Unlock()
	slices.Sort(all)
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(slices.Compact(all)) // the client may be gone
}

// serveAgent is /agent: it sends a browser to /client.json of the least-loaded agent.
func (d *Daemon) serveAgent(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Cache-Control", "no-store")
	address, ok := d.leastLoaded(r.Context())
	if !ok {
		http.Error(w, "no daemon is accepting players", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Location", d.wayTo(address, r)+"client.json") // http.Redirect would resolve it without the path of a proxy
	w.WriteHeader(http.StatusTemporaryRedirect)
}

// wayTo returns the URL at which the sender of a request reaches an agent. It may be relative to the request.
func (d *Daemon) wayTo(address string, r *http.Request) string {
	if link.IsURL(address) {
		return address
	}
	// Behind a proxy or a forwarded port, only the address of the request is known to work.
	only := d.cluster == nil && d.cfg.Agents == 1
	if d.cfg.Public == "" && (only || r.Header.Get("X-Forwarded-For") != "") {
		return "./"
	}
	if at, err := netip.ParseAddrPort(address); err == nil && at.Addr().IsUnspecified() {
		u := url.URL{Host: r.Host} // it is where the browser is already
		address = net.JoinHostPort(u.Hostname(), strconv.Itoa(int(at.Port())))
	}
	switch {
	case d.cfg.trusted():
		return "https://" + address + "/"
	case d.cfg.Proxies != "":
		return "//" + address + "/" // the proxy may have TLS
	}
	return "http://" + address + "/"
}

// ownAgents describes the agents of this daemon.
func (d *Daemon) ownAgents() []Agent {
	all := make([]Agent, len(d.agents))
	for i, a := range d.agents {
		stats := a.Stats()
		all[i] = Agent{ID: a.ID(), Address: d.publicAddr(i, a.Addr()), Sessions: stats.Sessions, Unreachable: stats.Unreachable}
	}
	return all
}

// least returns the agent with the fewest sessions. One that players do not reach has none, and is the last choice.
func least(agents []Agent) *Agent {
	found := &agents[0]
	for i := range agents {
		if a := &agents[i]; found.Unreachable && !a.Unreachable || found.Unreachable == a.Unreachable && a.Sessions < found.Sessions {
			found = a
		}
	}
	return found
}
