package messagedirector

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
)

// Server is a NATS server that runs in this process.
type Server interface {
	InProcessConn() (net.Conn, error)
	Addr() net.Addr
	ClusterAddr() *net.TCPAddr         // nil without routes
	HasSubscriber(subject string) bool // here, or at a server that a route leads to
	Running() bool
	Shutdown()
	WaitForShutdown()
}

// StartServer starts the NATS server for Serve. The public package messagedirector sets it during initialization, so only
// programs that import that package link the server. Every program that creates its own Director does.
var StartServer = func(*BusConfig) (Server, error) {
	return nil, errors.New("messagedirector: serve: this program has no NATS server: import github.com/otpd/otpd/messagedirector")
}

// A route between two daemons tolerates as much silence as a node's own connections.
const (
	RoutePingInterval = pingEvery
	RouteMaxPingsOut  = int(patience / pingEvery)
)

// Serve starts a NATS server in this process and makes the director a node of it. Other processes join with the node's URL. ctx
// limits only the start.
func (d *Director) Serve(ctx context.Context, config BusConfig) (*Node, error) {
	if err := config.validate(); err != nil {
		return nil, err
	}
	if config.Token == "" {
		b := make([]byte, 16)
		if _, err := rand.Read(b); err != nil {
			return nil, fmt.Errorf("messagedirector: serve: %w", err)
		}
		config.Token = hex.EncodeToString(b)
	}
	s, err := StartServer(&config)
	if err != nil {
		return nil, err
	}
	closing := []func(){func() { s.Shutdown(); s.WaitForShutdown() }}
	u := joinURL(s.Addr().String(), config.Token, config.Certificate)
	return d.connect(ctx, u, config.NodeConfig, closing, s, config)
}

func closeAll(closing []func()) {
	for i := len(closing) - 1; i >= 0; i-- {
		closing[i]()
	}
}
