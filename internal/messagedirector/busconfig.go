package messagedirector

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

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

// BusConfig says how a daemon serves the bus. With the zero value it listens on a free port of loopback, with a random token.
type BusConfig struct {
	NodeConfig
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

	// StoreDir is not used.
	//
	// Deprecated: the bus keeps nothing on disk.
	StoreDir string
}

func (c *BusConfig) validate() error {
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
