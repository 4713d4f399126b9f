package messagedirector

import (
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/otpd/otpd/do"
)

// probe tells a daemon that was killed from one whose route is being dialed again, which takes NATS more than a second.
type probe struct{ dials, refused atomic.Bool }

// closed reports whether the machine of a daemon has refused a connection to its bus. It does not wait: a later call has the answer.
func (k *keeper) closed(daemon do.ID) bool {
	n, bus, p := k.node, k.buses[daemon], k.probes[daemon]
	if bus == "" {
		return false
	}
	if p == nil {
		p = new(probe)
		k.probes[daemon] = p
	}
	if !p.refused.Load() && !p.dials.Swap(true) {
		n.work.Go(func() {
			defer p.dials.Store(false)
			conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(n.life, "tcp", bus)
			if p.refused.Store(errors.Is(err, syscall.ECONNREFUSED)); err == nil {
				_ = conn.Close() // nothing was sent
			}
		})
	}
	return p.refused.Load()
}
