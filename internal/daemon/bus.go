package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/otpd/otpd/messagedirector"
)

// local reports whether only this machine reaches an address. BusConfig says what an empty one is.
func local(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || host == "localhost" || ip != nil && ip.IsLoopback()
}

// tokens returns the tokens that the bus accepts. The daemon itself uses the first.
func (c *Config) tokens() []string {
	if c.BusToken == "" {
		return nil
	}
	tokens := strings.Split(c.BusToken, ",")
	for i := range tokens {
		tokens[i] = strings.Trim(tokens[i], " ")
	}
	return tokens
}

func (c *Config) checkTokens() error {
	for _, token := range c.tokens() {
		if token == "" {
			return errors.New("one of its tokens is empty: remove the extra comma")
		}
		if err := messagedirector.CheckToken(token); err != nil {
			return err
		}
	}
	return nil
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
	more.Name, more.Host, more.Port, more.Role = cmp.Or(more.Name, d.cfg.NodeName, "otpd"), host, port, d.game.Role
	more.Program = d.game.release
	if more.Certificate == nil && !local(host) {
		d.log.Warn("the bus is not encrypted, and listens beyond this machine: keep it in a private network. Daemons of a cluster encrypt it", "bus", d.cfg.Bus)
	}
	more.Token = rand.Text()
	if tokens := d.cfg.tokens(); len(tokens) > 0 {
		more.Token, more.OtherTokens = tokens[0], tokens[1:]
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
