package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"strconv"

	"github.com/otpd/otpd/messagedirector"
)

// local reports whether only this machine reaches an address. BusConfig says what an empty one is.
func local(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || host == "localhost" || ip != nil && ip.IsLoopback()
}

// startBus serves the bus, if there is one. more is what a daemon of a cluster needs in addition.
func (d *Daemon) startBus(ctx context.Context, more messagedirector.BusConfig) error {
	if d.cfg.Bus == "" {
		return nil
	}
	host, portText, err := net.SplitHostPort(d.cfg.Bus)
	if err != nil {
		return fmt.Errorf("bus: %w", err)
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return fmt.Errorf("bus: port %q: %w", portText, ErrConfig)
	}
	more.Name, more.Host, more.Port, more.Token = cmp.Or(more.Name, d.cfg.NodeName, "otpd"), host, port, d.cfg.BusToken
	more.Role = d.game.Role
	if more.Certificate == nil && !local(host) {
		d.log.Warn("the bus is not encrypted, and listens beyond this machine: keep it in a private network. Daemons of a cluster encrypt it", "bus", d.cfg.Bus)
	}
	if more.Token == "" {
		more.Token = rand.Text()
	}
	if d.node, err = d.director.Serve(ctx, more); err != nil {
		return fmt.Errorf("bus: %w", err)
	}
	s, sctx := d.begin()
	d.serve(s, sctx, "bus", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-d.node.Done():
			return d.node.Err()
		}
	})
	return nil
}
