package messagedirector

import (
	"cmp"
	"fmt"
	"log/slog"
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
