package messagedirector

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/wire"
)

// The defaults of Config.
const (
	DefaultHighWater = 8 << 20
	DefaultLimit     = 512 << 20
	// DefaultPeerLimit is what two cores send over the bus during one lease at full rate, and a third more.
	DefaultPeerLimit  = 512 << 20
	DefaultPeersLimit = 1 << 30
)

// Config says how a director works. The zero value is useful.
type Config struct {
	Log       *slog.Logger // none: nothing is logged
	Seed      uint64       // of the table; 0: a random one
	HighWater int          // bytes of an inbox past which its senders are held; 0: DefaultHighWater
	Limit     int          // bytes of an inbox past which its participant ends; 0: DefaultLimit
	// PeerLimit is how many bytes may wait for one node, and PeersLimit for all nodes together; 0: the defaults. At a limit the
	// node that is furthest behind is declared dead and has to join again.
	PeerLimit, PeersLimit int

	// TimeOffset is added to the machine's clock, for a world that a developer tries at another date.
	TimeOffset time.Duration
}

func (c *Config) validate() error {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.HighWater = cmp.Or(c.HighWater, DefaultHighWater)
	c.Limit = cmp.Or(c.Limit, max(DefaultLimit, 2*c.HighWater))
	c.PeerLimit = cmp.Or(c.PeerLimit, DefaultPeerLimit)
	c.PeersLimit = cmp.Or(c.PeersLimit, max(DefaultPeersLimit, c.PeerLimit))
	if c.PeerLimit < 1<<20 || c.PeersLimit < c.PeerLimit {
		return fmt.Errorf("messagedirector: config: limits of %d bytes for a peer and %d for all: want at least 1 MiB for one, and no less for all",
			c.PeerLimit, c.PeersLimit)
	}
	if c.HighWater < 0 || c.Limit < c.HighWater {
		return fmt.Errorf("messagedirector: config: high-water mark %d and limit %d: want 0 <= mark <= limit", c.HighWater, c.Limit)
	}
	return nil
}

// DefaultLease is how long a node may be silent before its peers declare it dead.
const DefaultLease = 3 * time.Second

// NodeConfig says how a process takes part in a cluster. The zero value is useful.
type NodeConfig struct {
	Name    string        // for people: the name of the process
	Cluster string        // separates clusters on one NATS server; default "otpd"
	Lease   time.Duration // 0: DefaultLease. It should be the same for all nodes of a cluster
	// After is the node that this process was before, if any. The new node takes its place. If the will of the old one is being
	// run, the new node waits for the end. Otherwise the will is not run, because the objects that it would delete live on.
	After do.ID
	// Replaceable says that another process can take the place of this one. It is dead as soon as its connection is closed: nobody
	// waits for its lease.
	Replaceable bool
	// Role is the role that the AI in this process has or waits for. It is only shown to operators.
	Role string
	// Program says which release of a game this process runs. It is only shown to operators.
	Program wire.Program
}

func (c *NodeConfig) validate() error {
	c.Cluster = cmp.Or(c.Cluster, "otpd")
	if strings.ContainsAny(c.Cluster, ".*> \t\r\n/\\") {
		return fmt.Errorf("messagedirector: config: cluster name %q: want letters, digits, - and _", c.Cluster)
	}
	c.Lease = cmp.Or(c.Lease, DefaultLease)
	if c.Lease < 100*time.Millisecond {
		return fmt.Errorf("messagedirector: config: lease of %v: want at least 100ms", c.Lease)
	}
	return nil
}

// BusConfig says how a daemon serves the bus. By default it listens on a free port of loopback, with a random token.
type BusConfig struct {
	NodeConfig
	// StartServer is natsserver.Start. The caller passes it, so that programs that only connect do not link the server.
	StartServer func(*BusConfig, *slog.Logger) (Server, error)

	Host  string // default 127.0.0.1
	Port  int    // 0: any free port
	Token string // what a process needs to join; default: random
	// OtherTokens are accepted like Token, from processes and daemons, so that the token can be changed one daemon at a time.
	OtherTokens []string
	// Certificate encrypts the bus. The authority that has signed it comes last in its chain: the URL has the SHA-256 of that, by which
	// processes know the daemons, and all daemons of a cluster need a certificate from there. nil: the bus is not encrypted.
	Certificate *tls.Certificate

	// In a cluster of several daemons:
	ID        do.ID    // of the new node, made for this start; zero: a new one
	Arbiter   Arbiter  // decides which of them keeps the registry; nil: this is the only one
	RoutePort int      // on Host, for the other daemons; 0: any free port
	Routes    []string // host:port of the daemons that run already, by their RoutePort
	// Answer answers what other daemons ask by Node.Ask, nil if nobody asks. Any goroutine may call it.
	Answer func(request []byte) (answer []byte)
}

func (c *BusConfig) validate() error {
	if c.StartServer == nil {
		return errors.New("messagedirector: config: StartServer is nil: set it to natsserver.Start")
	}

	c.Host = cmp.Or(c.Host, "127.0.0.1")
	if c.Port < 0 || c.Port > 65535 {
		return fmt.Errorf("messagedirector: config: port %d: want 0 to 65535", c.Port)
	}
	for _, token := range append([]string{c.Token}, c.OtherTokens...) {
		if err := CheckToken(token); err != nil {
			return fmt.Errorf("messagedirector: config: token: %w", err)
		}
	}
	if slices.Contains(c.OtherTokens, "") {
		return errors.New("messagedirector: config: one of OtherTokens is empty, which would let everybody in")
	}
	return c.NodeConfig.validate()
}

// notInToken are the characters that a token must not have, because it is part of a URL and URLs are separated by commas.
const notInToken = "@:/?# ,"

// bcryptHash matches what the NATS server would take for the hash of a token. Nobody could join with it.
var bcryptHash = regexp.MustCompile(`^\$2[abxy]\$\d{2}\$`)

// CheckToken returns why a bus cannot have this token, nil if it can. The error does not contain the token.
func CheckToken(token string) error {
	switch i := strings.IndexAny(token, notInToken); {
	case i >= 0:
		return fmt.Errorf("it has %q in it, and it is part of a URL: use letters and digits", token[i])
	case bcryptHash.MatchString(token):
		return errors.New("it is the bcrypt hash of a token: use the token itself, or another one")
	}
	return nil
}

// ErrCredential says that a URL's credential is not the cluster's.
var ErrCredential = errors.New("the credential in the URL is refused")

// ErrURL says that a join URL is malformed.
var ErrURL = errors.New("the URL must look like nats://TOKEN@127.0.0.1:4222, or tls://TOKEN@10.0.0.1:4222/PIN; several with commas between them")

// ErrNoPin says that a join URL is for a bus without encryption, and the daemon's is encrypted.
var ErrNoPin = errors.New("the bus is encrypted, and the URL has no pin: use the whole URL from the daemon's join.url")

var errStranger = errors.New("the daemon at this address belongs to another cluster: use the current join URL")

// joinURL returns the URL with which processes join. With a certificate, it ends with the pin of the authority that has issued it.
func joinURL(host, token string, cert *tls.Certificate) string {
	u := url.URL{Scheme: "nats", User: url.User(token), Host: host}
	if cert != nil {
		pin := authority.Root(*cert)
		u.Scheme, u.Path = "tls", "/"+hex.EncodeToString(pin[:])
	}
	return u.String()
}

// address is what a join URL says, or several separated by commas.
type address struct {
	hosts   string // without the credential
	servers string // as NATS takes them
	pinned  bool
	pin     [sha256.Size]byte // of the authority that has signed the certificates of all of them
}

// parseURL checks a join URL. Errors do not show the credential.
func parseURL(s string) (to address, err error) {
	var hosts, servers []string
	for i, one := range strings.Split(s, ",") {
		u, err := url.Parse(one)
		if err != nil || u.Host == "" || u.Scheme != "nats" && u.Scheme != "tls" {
			return to, fmt.Errorf("messagedirector: join: %w", ErrURL)
		}
		var pin [sha256.Size]byte
		text := strings.Trim(u.Path, "/")
		n, err := hex.Decode(pin[:], []byte(text[:min(len(text), 2*len(pin))]))
		if err != nil || text != "" && (n != len(pin) || len(text) != 2*n) || i > 0 && pin != to.pin {
			return to, fmt.Errorf("messagedirector: join: %w", ErrURL)
		}
		to.pinned, to.pin, u.Path = text != "", pin, ""
		if to.pinned {
			u.Scheme = "nats" // the other one stands for the roots of the system
		}
		hosts, servers = append(hosts, u.Host), append(servers, u.String())
	}
	to.hosts, to.servers = strings.Join(hosts, ","), strings.Join(servers, ",")
	return to, nil
}

// whatToDo replaces errors of NATS that do not say it.
func whatToDo(err error) error {
	switch {
	case errors.Is(err, nats.ErrAuthorization):
		return ErrCredential
	case errors.Is(err, authority.ErrPin):
		return errStranger
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w: %w", ErrNoPin, err)
	}
	return err
}
