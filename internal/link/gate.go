package link

import (
	"runtime"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// Handshakes are spread out when thousands of players come at once, for example after an outage. One costs as much as hundreds of updates, and
// Go runs what is ready in order: otherwise players who play would wait behind all of them. quic-go keeps the first packets of those who wait,
// and clients repeat the ones that do not fit there.

const (
	// gateShort is how soon a handshake has its turn if nobody else needs the core.
	gateShort = 200 * time.Microsecond
	// gateMarking is the time between two handshakes while the garbage collector marks.
	gateMarking = 10 * time.Millisecond
)

// gate has places for handshakes, one for every two cores. Those who play go first whenever a place is taken. By QUIC that is at the
// beginning, over TCP at each step. Nobody has a place while it waits for its client.
type gate struct {
	places  chan struct{}
	players *Yielder

	mu        sync.Mutex
	collector collector // Guarded by mu
}

func newGate() *gate {
	return &gate{places: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)), players: NewYielder()}
}

// admit waits until another handshake may begin, and reports whether it had to. Few begin while the garbage collector marks: of a busy core
// it takes slices of several milliseconds, for which players wait, and on an idle one it is done sooner and gives way to them.
func (g *gate) admit() (waited bool) {
	asked := time.Now()
	g.begin()
	defer g.rest()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.collector.marks() {
		time.Sleep(gateMarking)
	}
	return time.Since(asked) > gateShort
}

// begin takes a place, and rest gives it back. Both do nothing without a gate.
func (g *gate) begin() {
	if g != nil {
		g.places <- struct{}{}
		g.players.Yield()
	}
}

func (g *gate) rest() {
	if g != nil {
		<-g.places
	}
}

// gated has the handshakes of a listener spread out. Connections that had to wait do not look for the largest packet that their path carries,
// which would cost as many packets as the handshake.
func (g *gate) gated(conf *quic.Config) *quic.Config {
	plain := conf.Clone()
	plain.DisablePathMTUDiscovery = true
	all := conf.Clone()
	// quic-go calls it on the goroutine that begins handshakes, one after the other.
	all.GetConfigForClient = func(*quic.ClientInfo) (*quic.Config, error) {
		if g.admit() {
			return plain, nil
		}
		return conf, nil
	}
	return all
}
