package daemon

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/internal/link"
)

// endpoints returns the addresses of an agent, counted from 0: those of listen, each that many ports further. Validate has checked them.
func (c *Config) endpoints(agent int) []link.Endpoint {
	all, _ := link.ParseEndpoints(c.Listen)
	for i := range all {
		if all[i].Port != 0 {
			all[i].Port += agent
		}
	}
	return all
}

// lastPort returns the highest port of the last agent.
func (c *Config) lastPort() (last int) {
	for _, e := range c.endpoints(c.Agents - 1) {
		last = max(last, e.Port)
	}
	return last
}

// checkListen checks the setting listen.
func (c *Config) checkListen() error {
	all, err := link.ParseEndpoints(c.Listen)
	if err != nil {
		return err
	}
	if all[0].Scheme != "" {
		return fmt.Errorf("%q: the first address is the one that clients and tools are told: put a host:port before it", all[0])
	}
	for _, e := range all {
		if e.Scheme != "" && c.Version != "" && !e.Resumes() {
			return fmt.Errorf("%q: its clients could not name their version: add ?resume, and have them send Hello", e)
		}
	}
	return nil
}

// listenPorts returns the TCP ports of all agents, if listen is a list. With one address an agent may go without: see Warnings.
func (c *Config) listenPorts() (ports []tcpPort) {
	for i := range c.agents() {
		if all := c.endpoints(i); len(all) > 1 {
			for _, e := range all {
				ports = append(ports, portOf("listen", fmt.Sprintf("agent %d at %s", i+1, e), e.HostPort(), 0))
			}
		}
	}
	return ports
}

// bind opens the sockets of all agents.
func (d *Daemon) bind() error {
	for i := range d.cfg.agents() {
		all := d.cfg.endpoints(i)
		cfg := link.ListenConfig{Addr: link.JoinEndpoints(all), Web: &link.WebConfig{
			// The admin port, which has its own, starts later.
			NoWebSocket: len(all) == 1 && all[0].Port != 0 && all[0].Port == portOf("admin", "admin", d.cfg.Admin, 0).port,
			Taken: func(err error) {
				d.log.Warn("this agent has no WebSocket listener: clients can reach it only over UDP", "err", err)
			},
		}}
		sockets, err := cfg.Bind()
		if err != nil {
			return fmt.Errorf("listen: %w", err)
		}
		d.sockets = append(d.sockets, sockets)
	}
	return nil
}

// unbind closes the sockets that no agent has closed.
func (d *Daemon) unbind() error { return slices.Concat(d.sockets...).Close() }

// becomeUser binds the ports of listen and drops the privileges, if the setting user asks for that. It comes before everything else, so that
// root neither creates a file nor reads one that the daemon could not read again.
func (d *Daemon) becomeUser() error {
	if d.cfg.User == "" {
		return nil
	}
	if err := d.bind(); err != nil {
		return err
	}
	if err := link.DropPrivileges(d.cfg.User); err != nil {
		return &settingError{"user", err}
	}
	return nil
}

// Endpoints returns all addresses of all agents, in the form of the setting listen.
func (d *Daemon) Endpoints() []link.Endpoint { return slices.Concat(d.sockets...).Endpoints() }
