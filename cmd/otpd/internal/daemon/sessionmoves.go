package daemon

import (
	"context"
	"net"
	"strconv"
)

// publicAddr returns where players reach the agent with index i, which listens at addr. With Config.Public, the second one has the next port,
// and so on.
func (d *Daemon) publicAddr(i int, addr net.Addr) string {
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

// otherAgents returns the agents of other daemons that let players in.
func (c *cluster) otherAgents(ctx context.Context) (all []Agent) {
	for _, d := range c.status(ctx).Daemons {
		if d.ID != c.d.node.ID() && d.State == StateReady {
			all = append(all, d.Agents...)
		}
	}
	return all
}

// moveSessions hands the sessions of this daemon over to others, as far as their clients can follow. It returns where other players can go
// on; empty: nowhere.
func (c *cluster) moveSessions(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()
	others := c.otherAgents(ctx)
	for len(others) == 0 { // busy ones may not have answered in time
		if daemons, _ := c.d.node.Daemons(); len(daemons) < 2 || ctx.Err() != nil {
			return ""
		}
		others = c.otherAgents(ctx)
	}
	for _, a := range c.d.agents {
		share := a.Stats().Sessions/len(others) + 1
		for moved := 0; ; {
			to := least(others)
			n, err := a.Move(ctx, to.ID, to.Address, share)
			if err != nil {
				c.d.log.Error("cluster: sessions have not moved", "to", to.Address, "err", err)
				return to.Address
			}
			if n == 0 {
				break
			}
			to.Sessions += n
			moved += n
			c.d.log.Info("sessions have moved", "to", to.Address, "sessions", n)
		}
	}
	return least(others).Address
}
