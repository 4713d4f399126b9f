package daemon

import (
	"fmt"
	"net"
	"strconv"
)

// tcpPort is a TCP port that a setting claims.
type tcpPort struct {
	key  string
	what string // for messages
	host string
	port int // 0: the system chooses
}

// portOf returns the port at an offset from that of a valid address.
func portOf(key, what, address string, offset int) tcpPort {
	host, text, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(text)
	if port != 0 {
		port += offset
	}
	if host == "localhost" {
		host = "127.0.0.1"
	}
	return tcpPort{key, what, host, port}
}

// collides reports whether only one of two ports can be bound.
func (p tcpPort) collides(q tcpPort) bool {
	everywhere := func(host string) bool { return unnamed(net.JoinHostPort(host, "0")) }
	return p.port != 0 && p.port == q.port && (p.host == q.host || everywhere(p.host) || everywhere(q.host))
}

// requiredPorts returns the TCP ports without which the daemon cannot start.
func (c *Config) requiredPorts() []tcpPort {
	ports := []tcpPort{portOf("bus", "bus", c.busAddress(), 0)}
	if c.Cluster {
		ports = append(ports, portOf("bus", "the cluster (the port after that of bus)", c.busAddress(), 1))
	}
	return append(ports, portOf("admin", "admin", c.Admin, 0))
}

// checkPorts refuses required ports that cannot all be bound.
func (c *Config) checkPorts() error {
	ports := append(c.requiredPorts(), c.listenPorts()...)
	for i, p := range ports {
		if p.port > 65535 {
			return &settingError{p.key, fmt.Errorf("%s would need port %d: choose a lower one", p.what, p.port)}
		}
		for _, q := range ports[:i] {
			if p.collides(q) {
				return &settingError{p.key, fmt.Errorf("port %d is also used by %s: choose another one", p.port, q.what)}
			}
		}
	}
	return nil
}

// Warnings describes valid settings that do not have their full effect because of others. Earlier releases ran with them, so they are
// not errors.
func (c *Config) Warnings() (warnings []string) {
	for i := range c.agents() {
		agent := portOf("listen", "", c.endpoints(i)[0].HostPort(), 0)
		for _, p := range c.requiredPorts() {
			if agent.collides(p) {
				warnings = append(warnings, fmt.Sprintf("agents: agent %d of %d has no WebSocket, because TCP port %d is used by %s: move listen or %s",
					i+1, c.Agents, p.port, p.what, p.key))
			}
		}
	}
	if c.States != 0 {
		warnings = append(warnings, "states: this setting has no effect: one state server has the whole world, unless shards is set")
	}
	if c.Cluster && c.World == "always" {
		warnings = append(warnings, "world: always has no effect with cluster: a cluster saves its world only at an orderly end")
	}
	return warnings
}
