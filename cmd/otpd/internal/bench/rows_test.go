package bench

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// measured runs jobs once.
func measured(t *testing.T, jobs []job, err error) *Report {
	t.Helper()
	require.NoError(t, err)
	r, err := measure(t.Context(), together(t), 1, jobs, func(string) {})
	require.NoError(t, err)
	return r
}

// together starts servers in this process.
func together(t *testing.T) *launcher {
	t.Helper()
	l := &launcher{}
	require.NoError(t, l.prepare())
	return l
}

func (r *Row) value(t *testing.T, name string) float64 {
	t.Helper()
	require.Contains(t, r.Values, name, r.Name)
	return r.Values[name].Median
}

func TestZoneRowsAreAllCombinations(t *testing.T) {
	tier.Integration(t)
	z := zoneCmd{
		zoneFlags:   zoneFlags{Clients: []int{2, 4}, Zones: []int{1}, Hz: []float64{20}, Stall: []int{0}, Both: true, For: 200 * time.Millisecond, Warmup: 50 * time.Millisecond, Ack: true},
		serverFlags: serverFlags{Agents: []int{1, 2}, Flush: time.Millisecond, Shards: 2}, Bare: true,
	}
	jobs, err := z.jobs(together(t))
	require.NoError(t, err)
	require.Len(t, jobs, 2*2*3)
	z.Clients, z.Agents = []int{4}, []int{2}
	jobs, err = z.jobs(together(t))
	r := measured(t, jobs, err)
	plain, latest, bare := r.Rows[0], r.Rows[1], r.Rows[2]
	require.Equal(t, "4 clients at 2 agents at 20 Hz", plain.Name)
	require.Equal(t, "4 clients at 2 agents at 20 Hz, coalescing", latest.Name)
	require.Equal(t, "4 clients at 2 agents at 20 Hz, bare quic-go, flush 1ms", bare.Name)
	require.EqualValues(t, 4*4*3, plain.value(t, "deliveries"))
	require.EqualValues(t, 4*4*3, bare.value(t, "deliveries"), "what it says to the sender is no delivery")
	require.Positive(t, latest.value(t, "deliveries"))
	require.Contains(t, latest.Settings, "coalesce")

	z.Clients, z.Zones, z.Hz, z.Agents, z.Flush = []int{6}, []int{3}, []float64{2.5}, []int{1}, 0
	z.Both, z.BesideOne, z.For = false, 5, 400*time.Millisecond
	jobs, err = z.jobs(together(t))
	r = measured(t, jobs, err)
	require.Len(t, r.Rows, 4)
	for i, name := range []string{"6 clients in 3 zones at 2.5 Hz", "2 clients at 5 Hz"} {
		require.Equal(t, name, r.Rows[2*i].Name)
		require.Equal(t, name+", bare quic-go, at once", r.Rows[2*i+1].Name)
	}
	for _, row := range r.Rows[:2] {
		require.EqualValues(t, 6, row.value(t, "deliveries"), row.Name)
		require.Positive(t, row.value(t, "packets_per_delivery"), row.Name)
	}

	z.Bare, z.Stall = true, []int{1}
	_, err = z.jobs(together(t))
	require.ErrorIs(t, err, ErrConfig)
	z.Bare, z.Stall, z.Hz = false, []int{0}, []float64{1000}
	_, err = z.jobs(together(t))
	require.ErrorIs(t, err, ErrConfig)
}

func TestOneZoneHasAsManyDeliveries(t *testing.T) {
	require.Equal(t, 10, oneZone(10, 1, 1))
	require.Equal(t, 301, oneZone(10_000, 1000, 1))   // 90,000 and 90,300
	require.Equal(t, 135, oneZone(10_000, 1000, 0.2)) // 18,000 and 18,090
	require.Equal(t, 3, oneZone(5, 2, 1))             // 3*2 + 2*1, and 3*2
}

func TestWhoStopsReadingStaysAndCountsForNothing(t *testing.T) {
	tier.Long(t)
	cfg := loadConfig{Clients: 12, Zones: 1, Stall: 1, Hz: 200, For: 3 * time.Second, Warmup: 100 * time.Millisecond}
	r := run(t, cfg)
	require.Equal(t, r.values["expected"], r.values["deliveries"])
	require.EqualValues(t, 11*10*200*3, r.values["expected"])
	require.Contains(t, r.notes, "clients that stopped to read: 1, and none was ejected")

	cfg.Stall = 11
	require.ErrorIs(t, cfg.validate(), ErrConfig)
}

func TestHighestRateOfAServer(t *testing.T) {
	tier.Integration(t)
	z := zoneCmd{
		zoneFlags:   zoneFlags{Clients: []int{2}, Zones: []int{1}, Stall: []int{0}, Highest: time.Minute, Ack: true, For: 100 * time.Millisecond, Warmup: 10 * time.Millisecond},
		serverFlags: serverFlags{Agents: []int{1}},
	}
	jobs, err := z.jobs(together(t))
	r := measured(t, jobs, err)
	require.Equal(t, "2 clients, p99 below 1m0s", r.Rows[0].Name)
	require.Positive(t, r.Rows[0].value(t, "hz"))
}

func TestFloorIsMeasured(t *testing.T) {
	tier.Integration(t)
	jobs, err := (&floorCmd{For: 300 * time.Millisecond}).jobs(nil)
	r := measured(t, jobs, err)
	require.Len(t, r.Rows, 5)
	for _, row := range r.Rows[:3] {
		require.Positive(t, row.value(t, "mb_per_s"), row.Name)
	}
	for _, row := range r.Rows[3:] {
		require.Positive(t, row.value(t, "p50_ms"), row.Name)
	}
	_, err = new(floorCmd).jobs(nil)
	require.ErrorIs(t, err, ErrConfig)
}

func TestPinNeedsTwoProcesses(t *testing.T) {
	require.ErrorIs(t, (&launcher{pin: true}).prepare(), ErrConfig)
}
