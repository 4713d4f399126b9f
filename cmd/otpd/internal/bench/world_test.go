package bench

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
)

func TestMixedWorldIsMeasured(t *testing.T) {
	tier.Integration(t)
	cfg := mixedCmd{
		Clients: []int{12}, Zones: 12, Hz: 20, Step: 200 * time.Millisecond, Say: 200 * time.Millisecond, Ask: 200 * time.Millisecond,
		For: 1500 * time.Millisecond, Warmup: 100 * time.Millisecond, Agents: 2,
	}
	jobs, err := cfg.jobs(nil)
	r := measured(t, jobs, err)
	row := r.Rows[0]
	require.Equal(t, "12 clients on 12 zones at 20 Hz", row.Name)
	require.InDelta(t, 12*20*1.5, row.value(t, "updates"), 12)
	require.Greater(t, row.value(t, "deliveries"), row.value(t, "updates"), "nearly everybody sees nearly everybody")
	require.Less(t, row.value(t, "deliveries"), 1.5*11*row.value(t, "updates"))
	for _, name := range []string{"p50_ms", "chat_p50_ms", "call_p50_ms", "open_p50_ms"} {
		require.Positive(t, row.value(t, name), name)
	}
	for name, change := range map[string]func(*mixedCmd){
		"no grid": func(c *mixedCmd) { c.Zones = 4 }, "no rate": func(c *mixedCmd) { c.Hz = 0 }, "no time": func(c *mixedCmd) { c.For = 0 },
		"no steps": func(c *mixedCmd) { c.Step = 0 }, "nobody": func(c *mixedCmd) { c.Clients = []int{0} },
	} {
		c := cfg
		change(&c)
		_, err := c.jobs(nil)
		require.ErrorIs(t, err, ErrConfig, name)
	}
}

func TestWalkersStayOnTheGrid(t *testing.T) {
	w := newGrid(1000)
	require.Equal(t, grid{cols: 31, rows: 32}, *w)
	require.Equal(t, []do.Zone{1, 2, 32, 33}, w.around(1))
	require.Len(t, w.around(31+2), 9)
	require.Len(t, w.around(31*32), 4)
	z := do.Zone(1)
	for range 10_000 {
		next := w.beside(z)
		require.NotEqual(t, z, next)
		require.Contains(t, w.around(z), next)
		z = next
	}
}

func TestIdleSessionsAreMeasured(t *testing.T) {
	tier.Integration(t)
	jobs, err := (&idleCmd{Sessions: []int{20}, For: 100 * time.Millisecond}).jobs(nil)
	r := measured(t, jobs, err)
	require.EqualValues(t, 20, r.Rows[0].value(t, "sessions"))
	require.Positive(t, r.Rows[0].value(t, "heap_bytes_per_session"))
	require.Positive(t, r.Rows[0].value(t, "goroutines_per_session"))
	_, err = (&idleCmd{Sessions: []int{0}, For: time.Second}).jobs(nil)
	require.ErrorIs(t, err, ErrConfig)
}

func TestLoginsAreMeasured(t *testing.T) {
	tier.Long(t)
	cfg := loginCmd{Clients: 6, AtOnce: 3, Way: []string{"gate", "password", "token"}}
	jobs, err := cfg.jobs(nil)
	r := measured(t, jobs, err)
	require.Len(t, r.Rows, 3)
	require.Equal(t, "6 logins by password, at once", r.Rows[1].Name)
	for _, row := range r.Rows {
		require.Positive(t, row.value(t, "operations_per_s"), row.Name)
		require.Positive(t, row.value(t, "p50_ms"), row.Name)
		require.GreaterOrEqual(t, row.value(t, "retries"), 0.0)
	}
	cfg.Rate, cfg.Way = 50, []string{"gate"}
	jobs, err = cfg.jobs(nil)
	r = measured(t, jobs, err)
	require.Less(t, r.Rows[0].value(t, "operations_per_s"), 61.0, "the last of six begins after 100 ms")
	cfg.Clients = 0
	_, err = cfg.jobs(nil)
	require.ErrorIs(t, err, ErrConfig)
}
