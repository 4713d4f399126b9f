package daemon

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/transport"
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
	// The result is shared, so one request must not cut it short.
	for _, one := range d.daemonsStatus(context.WithoutCancel(ctx)).Daemons {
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
	WriteJSON(w, slices.Compact(all))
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
	if transport.IsURL(address) {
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

// publicAddr returns where players reach the agent with index i, which listens at addr. With Config.Public, the second one has the next port,
// and so on.
func (d *Daemon) publicAddr(i int, addr net.Addr) string {
	if d.game.Heirs != nil { // also in /agents, or a client would find a way around the suite's broken links
		return d.game.Heirs[i]
	}
	if url := d.cfg.publicURL(); url != "" {
		return url
	}
	host, at, _ := net.SplitHostPort(addr.String())
	public, port, _ := net.SplitHostPort(d.cfg.Public) // checked by Validate
	switch {
	case public != "":
		first, _ := strconv.Atoi(port)
		host, at = public, strconv.Itoa(first+i)
	case d.cluster != nil && net.ParseIP(host).IsUnspecified():
		host, _, _ = net.SplitHostPort(d.cfg.Bus)
	}
	return net.JoinHostPort(host, at)
}

// askAgainAfter is the pause before the other daemons are asked again whether they take sessions.
const askAgainAfter = 100 * time.Millisecond

// otherAgents returns the agents of other daemons that let players in. It waits while there are none but may soon be: a busy daemon
// may not have answered in time, or not be ready for a moment. It does not wait for daemons that are draining too, or have no agents.
func (c *cluster) otherAgents(ctx context.Context) (all []Agent) {
	for {
		soon := false
		for _, d := range c.status(ctx).Daemons {
			switch {
			case d.ID == c.d.node.ID():
			case d.State == StateReady:
				for _, a := range d.Agents {
					a.daemon = d.Name
					all = append(all, a)
				}
			case d.State == StateSilent, d.State == StateStarting, d.State == StateUnready && len(d.Agents) > 0:
				soon = true
			}
		}
		if daemons, _ := c.d.node.Daemons(); len(all) > 0 || !soon || len(daemons) < 2 || !c.d.hasSessions() {
			return all
		}
		if !sleep.For(ctx, askAgainAfter) {
			return nil
		}
	}
}

// hasSessions reports whether any agent of this daemon has a session.
func (d *Daemon) hasSessions() bool {
	return slices.ContainsFunc(d.agents, func(a *clientagent.Pool) bool { return a.Stats().Sessions > 0 })
}

// moveSessions hands the sessions of this daemon over to others, as far as their clients can follow. It returns where other players can go
// on; empty: nowhere.
func (c *cluster) moveSessions(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()
	members := func() int { daemons, _ := c.d.node.Daemons(); return len(daemons) }
	return spreadSessions(ctx, c.d.log, c.d.workers(), c.otherAgents, members)
}

// sessionMover is what spreadSessions needs of an agent.
type sessionMover interface {
	Stats() clientagent.Stats
	Move(ctx context.Context, to do.ID, addr string, most int) (int, error)
}

// spreadSessions moves the sessions of some agents to those that find returns. After a failure it tries the others. It asks again when
// all have failed, or when the number of daemons has changed: they may all be ending.
func spreadSessions[A sessionMover](ctx context.Context, log *slog.Logger, agents []A, find func(context.Context) []Agent, daemons func() int) string {
	known, others := daemons(), find(ctx)
	if len(others) == 0 {
		return ""
	}
	failed := map[Agent]bool{} // to log each once
	for _, a := range agents {
		share := a.Stats().Sessions/len(others) + 1
		for {
			if now := daemons(); now != known || len(others) == 0 {
				if known, others = now, find(ctx); len(others) == 0 {
					return ""
				}
			}
			to := least(others)
			n, err := a.Move(ctx, to.ID, to.Address, share)
			if err == nil && n == 0 {
				break
			}
			if err == nil {
				to.Sessions += n
				log.Info("sessions have moved", "to", to.Address, "name", to.daemon, "sessions", n)
				continue
			}
			if ctx.Err() != nil {
				log.Error("cluster: sessions have not moved", "to", to.Address, "name", to.daemon, "err", err)
				return to.Address
			}
			bad := Agent{ID: to.ID, Address: to.Address}
			if !failed[bad] {
				failed[bad] = true
				log.Warn("cluster: a daemon has not taken sessions, so they stay here until another one does", "to", to.Address, "name", to.daemon, "err", err)
			}
			if others = slices.DeleteFunc(others, func(o Agent) bool { return o.ID == bad.ID && o.Address == bad.Address }); len(others) == 0 {
				if !sleep.For(ctx, askAgainAfter) {
					return ""
				}
			}
		}
	}
	return least(others).Address
}
