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

// takeTurn waits until a scenario may be played. In dial_first_slow the link uses up 3.5 of the 5 s that a daemon allows for a handshake.
// On a busy machine the other worlds of this process can take the rest, so it is played alone.
func takeTurn(sc *Scenario) (end func()) {
	if sc.Name == "dial_first_slow" {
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
