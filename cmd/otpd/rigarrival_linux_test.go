package main

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/rig/tier"
)

// The route to a daemon falls silent while a player arrives there: during the handshake, before the welcome, or during the login. TestFaults
// meets these moments only by chance.
//
// It is not parallel. All links lead through relays in this process, where busy tests would delay each packet, and so every login by seconds.
func TestFaultsOnArrival(t *testing.T) {
	tier.Long(t)
	s := newRig(t)
	for _, by := range []client.Carrier{client.QUIC, client.WebSocket} {
		for name, toServer := range map[string]bool{"mute": true, "deaf": false} {
			t.Run(fmt.Sprint(by, "/", name), func(t *testing.T) {
				l := newLedger(t, s.pit, runningTime(t))
				l.pace = 3 * turnEvery // as in TestFaults
				for packets := 1; packets <= 8; packets++ {
					l.invite(s.daemons[alpha].server, s.failingRoutes(t, toServer, packets), by)
					l.visitors[packets-1].name = fmt.Sprint(by, "-", name, "-", packets)
				}
				l.play()
				l.keepsPromise("the fault", 0, promised)
				l.stop()
			})
		}
	}
}

// failingRoutes returns an address of each daemon. The one that is dialed first carries so many packets in one direction, and then none.
func (s *rig) failingRoutes(t *testing.T, toServer bool, packets int) string {
	var mu sync.Mutex
	var first *rigDaemon
	var addrs []string
	for _, d := range s.daemons {
		lost := func(to bool) bool {
			mu.Lock()
			defer mu.Unlock()
			if first == nil {
				first = d
			}
			if first != d || to != toServer {
				return false
			}
			packets--
			return packets < 0
		}
		udp, tcp := linktest.NewRelays(t, d.addr)
		udp.Change(func(p *relay.Path) {
			p.Divert = func(_ relay.Fault, to bool, _ []byte, _ func()) bool { return lost(to) }
		})
		tcp.Change(func(p *relay.Path) {
			p.Write = func(conn net.Conn, b []byte, to, _ bool) (err error) {
				if !lost(to) {
					_, err = conn.Write(b)
				}
				return err
			}
		})
		addrs = append(addrs, udp.Addr())
	}
	return strings.Join(addrs, ",")
}
