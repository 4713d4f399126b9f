package bench

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// Lean clients get what others do.
func TestLeanClientsGetEveryDelivery(t *testing.T) {
	v := run(t, loadConfig{Clients: 20, Zones: 2, Hz: 20, For: time.Second, Warmup: 100 * time.Millisecond, Lean: true}).values
	require.EqualValues(t, 20*20*9, v["expected"])
	require.Zero(t, v["missing"])
	require.Positive(t, v["packets_per_delivery"])
	require.Positive(t, v["packets_back_per_delivery"])
}

func TestPlayersByWebSocket(t *testing.T) {
	v := run(t, loadConfig{Clients: 20, Zones: 2, Hz: 20, For: time.Second, Warmup: 100 * time.Millisecond, Lean: true, WebSocket: true}).values
	require.EqualValues(t, 20*20*9, v["expected"])
	require.Zero(t, v["missing"])
}

// Zones keep their sizes while players go from one to another, so what has to come is known.
func TestPlayersChatAndChangeZones(t *testing.T) {
	tier.Long(t)
	v := run(t, loadConfig{
		Clients: 12, Zones: 3, Hz: 20, For: time.Second, Warmup: 100 * time.Millisecond, Lean: true,
		life: &life{say: 200 * time.Millisecond, swap: 200 * time.Millisecond},
	}).values
	require.EqualValues(t, 12*20*3, v["expected"])
	require.Less(t, v["missing"], v["expected"]/20, "only who is between two zones misses something")
	require.Positive(t, v["chat_p50_ms"])
	require.Positive(t, v["open_p50_ms"])
}

// A server that was stopped is behind, and then not any more.
func TestRecoveryAfterAPause(t *testing.T) {
	l := &load{resumed: time.Second}
	require.Zero(t, l.recovery())
	l.behind.Store(int64(1500 * time.Millisecond))
	require.Equal(t, 500*time.Millisecond, l.recovery())
}

func TestSearchOfTheHighestNumber(t *testing.T) {
	players := search{first: 500, top: 5000, step: 10, of: "players", below: 100 * time.Millisecond, missing: 0.05}
	rate := search{first: 20, top: maxHz, step: 1, of: "Hz", below: 100 * time.Millisecond}
	for _, r := range []search{players, rate} {
		for _, limit := range []int{10, 25, 137, 490, 500, maxHz, 1230, 4999, 5000, 9000} {
			tries := 0
			most, best, err := r.highest(t.Context(), func(n int) (sample, error) {
				tries++
				p99 := 20.0
				if tries == 2 {
					p99 = 500 // the machine stood still for a moment
				}
				if n > limit {
					p99 = 100
				}
				if n > 2*limit {
					return sample{}, errors.New("ejected")
				}
				return sample{values: map[string]float64{"p99_ms": p99}}, nil
			})
			require.NoError(t, err)
			require.LessOrEqual(t, most, limit)
			require.GreaterOrEqual(t, float64(most), 0.9*float64(min(limit, r.top))-float64(r.step), "%d", limit)
			require.Less(t, tries, 20)
			require.EqualValues(t, 20, best.values["p99_ms"])
			if limit < r.top {
				require.Len(t, best.notes, 1)
				require.Contains(t, best.notes[0], "what ended the search: ")
			}
		}
	}
	_, _, err := players.highest(t.Context(), func(int) (sample, error) {
		return sample{values: map[string]float64{"missing": 6, "expected": 100}}, nil
	})
	require.ErrorContains(t, err, "not even 10 players: 6 deliveries did not come")
	_, _, err = rate.highest(t.Context(), func(int) (sample, error) { return sample{}, errors.New("no server") })
	require.ErrorContains(t, err, "not even 1 Hz: no server")
}
