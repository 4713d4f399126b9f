package conform

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/godriver"
	"github.com/otpd/otpd/internal/rig/tier"
)

// patience is the timeout of a step: tests share the processors.
const patience = time.Minute

func listen(t *testing.T) *Suite {
	t.Helper()
	s, err := Listen("127.0.0.1:0", patience)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	return s
}

// playAll plays each scenario as a subtest, as many at once as the driver has connections. Only a client without UDP may skip any.
func playAll(t *testing.T, s *Suite, udp bool) {
	t.Helper()
	scenarios, err := Scenarios("")
	require.NoError(t, err)
	playEach(t, s, scenarios, udp)
}

func playEach(t *testing.T, s *Suite, scenarios []*Scenario, udp bool) {
	t.Helper()
	var work sync.WaitGroup
	for _, sc := range scenarios {
		next := make(chan error, 2)
		work.Go(func() {
			t.Run(sc.Name, func(t *testing.T) {
				d, err := s.Next(t.Context())
				next <- err
				require.NoError(t, err)
				defer takeTurn(sc)()
				if err = d.Play(t.Context(), sc); errors.Is(err, ErrSkipped) && !udp {
					t.Skip(err)
				}
				if err != nil {
					t.Fatalf("%s\n%v", sc.Rule, err)
				}
			})
			next <- nil // -run may have left it out
		})
		if <-next != nil {
			break
		}
	}
	work.Wait()
	s.Finish()
}

// turns is held by each scenario that playEach plays.
var turns sync.RWMutex

// playedAlone has the scenarios that need short round trips. On a busy machine, the other worlds of this process can
// delay an answer by hundreds of milliseconds, and a correct client adapts to that.
var playedAlone = map[string]bool{
	"dial_first_slow":  true, // the link uses up 3.5 of the 5 s that a daemon allows for a handshake
	"rest":             true, // a client repeats its ping when the pong takes more than 350 ms
	"timing_intervals": true, // a timeline draws all objects later by half a round trip
}

// takeTurn waits until a scenario may be played.
func takeTurn(sc *Scenario) (end func()) {
	if playedAlone[sc.Name] {
		turns.Lock()
		return turns.Unlock
	}
	turns.RLock()
	return turns.RUnlock
}

func testGo(t *testing.T, carrier client.Carrier) {
	tier.Integration(t)
	t.Parallel()
	s := listen(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- godriver.Run(ctx, s.URL(), carrier, 8) }()
	playAll(t, s, carrier == client.QUIC)
	require.NoError(t, <-done)
}

func TestGoByQUIC(t *testing.T)      { testGo(t, client.QUIC) }
func TestGoByWebSocket(t *testing.T) { testGo(t, client.WebSocket) }
