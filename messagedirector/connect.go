package messagedirector

import (
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/internal/sys/rawio"
)

// The times of this node's connections.
const (
	reconnectWait = 50 * time.Millisecond
	joinTimeout   = 20 * time.Second
	pingEvery     = time.Second
	patience      = 2 * time.Second // of silence before a connection is replaced
)

// Connect makes the director a node of a running cluster. It returns when the living nodes have exchanged their subscriptions
// with it. ctx limits only the start. A wrong credential is ErrCredential.
func (d *Director) Connect(ctx context.Context, url string, config NodeConfig) (*Node, error) {
	if err := config.validate(); err != nil {
		return nil, err
	}
	return d.connect(ctx, url, config, nil, nil, BusConfig{})
}

// connect is Connect with functions to call when the node ends, or at once if it fails.
func (d *Director) connect(ctx context.Context, url string, config NodeConfig, closing []func(), serves Server, more BusConfig) (*Node, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	n, err := d.newNode(url, config, more.ID)
	if err != nil {
		closeAll(closing)
		return nil, err
	}
	n.closing, n.serves, n.answer = closing, serves, more.Answer
	n.arbiter = more.Arbiter
	var options []nats.Option
	if serves != nil {
		options = append(options, nats.InProcessServer(serves)) // which needs no TLS
	} else if n.to.pinned {
		options = append(options, nats.Secure(authority.Pinned(n.to.pin)))
	}
	if err := n.dial(options); err != nil {
		closeAll(closing)
		return nil, err
	}
	if err := n.enter(ctx); err != nil {
		n.cancel()
		n.work.Wait()
		n.hangUp()
		closeAll(closing)
		return nil, err
	}
	if err := n.meetAll(ctx); err != nil {
		return nil, errors.Join(err, n.Close(context.WithoutCancel(ctx)))
	}
	return n, nil
}

// newNode returns a node that is not connected yet. It gets a new id if there is none.
func (d *Director) newNode(url string, config NodeConfig, id do.ID) (*Node, error) {
	to, err := parseURL(url)
	if err == nil && id.IsZero() {
		id, err = newNodeID()
	}
	if err != nil {
		return nil, err
	}
	life, cancel := context.WithCancel(context.Background())
	return &Node{
		life: life, cancel: cancel,
		bus:      bus{id: id, cluster: config.Cluster, log: d.config.Log.With("self", id), start: d.start},
		director: d, config: config, url: url, to: to,
		ended: make(chan struct{}), changed: make(chan struct{}), back: make(chan struct{}, 1),
		estates: map[do.ID]map[uint64]postRemoves{}, gone: map[do.ID]bool{},
		strangers: map[do.ID]struct{}{}, needed: map[do.ID]uint64{}, watched: map[do.ID]map[do.Channel]struct{}{},
		buried: map[do.ID]*estate{},
	}, nil
}

// dial connects twice, so that renewals of the lease do not wait behind packets.
func (n *Node) dial(options []nats.Option) error {
	servers := strings.Split(n.to.servers, ",")
	others := servers[1:] // a join.url names its own daemon first, which is likely the nearest
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })

	for _, c := range []struct {
		conn *(*nats.Conn)
		own  []nats.Option
	}{
		{&n.conn, []nats.Option{
			nats.Name(n.config.Name),
			nats.ReconnectHandler(func(*nats.Conn) { n.ringAll() }),
		}},
		{&n.leases, []nats.Option{
			nats.Name(n.config.Name + " leases"),
			nats.DisconnectErrHandler(func(*nats.Conn, error) { n.fails() }),
			nats.ReconnectHandler(func(*nats.Conn) { n.reconnected() }),
		}},
	} {
		var err error
		if *c.conn, err = nats.Connect(strings.Join(servers, ","), slices.Concat(n.options(), c.own, options)...); err != nil {
			n.hangUp()
			return fmt.Errorf("messagedirector: join %s: %w", n.to.hosts, whatToDo(err))
		}
	}
	return nil
}

// hangUp closes the connections.
func (n *Node) hangUp() {
	for _, c := range []*nats.Conn{n.conn, n.leases} {
		if c != nil {
			c.Close()
		}
	}
}

// dialer makes connections that fail after some silence. Any data counts, so a long queue in front of a ping does no harm.
type dialer struct{}

// Dial implements nats.CustomDialer.
func (dialer) Dial(network, address string) (net.Conn, error) {
	c, err := (&net.Dialer{Timeout: patience}).Dial(network, address)
	if err != nil {
		return nil, err
	}
	return impatient{rawio.Wrap(c)}, nil
}

type impatient struct{ net.Conn }

func (c impatient) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// newNodeID returns a name that no other node has.
func newNodeID() (do.ID, error) {
	var b [8]byte
	if _, err := crand.Read(b[:]); err != nil {
		return do.ID{}, fmt.Errorf("messagedirector: join: %w", err)
	}
	return do.NewID(0, time.Now().UnixMilli(), binary.BigEndian.Uint64(b[:])), nil
}

// options are those of both connections.
func (n *Node) options() []nats.Option {
	return []nats.Option{
		nats.SetCustomDialer(dialer{}), nats.PingInterval(pingEvery), nats.MaxPingsOutstanding(math.MaxInt32),
		nats.DontRandomize(), nats.IgnoreDiscoveredServers(), // see elsewhere
		nats.MaxReconnects(-1), nats.ReconnectWait(reconnectWait), nats.ReconnectJitter(reconnectWait, reconnectWait),
		nats.ReconnectBufSize(-1), // publishing without a connection fails at once: the packet is sent again later
		nats.IgnoreAuthErrorAbort(),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			if errors.Is(err, nats.ErrAuthorization) || errors.As(err, new(*net.OpError)) {
				return // the daemon was restarted or is gone: the process has to join again, and reports that itself
			}
			n.log.Warn("bus", "err", err)
		}),
	}
}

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
		if _, err := crand.Read(b); err != nil {
			return nil, fmt.Errorf("messagedirector: serve: %w", err)
		}
		config.Token = hex.EncodeToString(b)
	}
	s, err := config.StartServer(&config, d.config.Log)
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
