package bench

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
)

// run runs a short load against a server in this process.
func run(t *testing.T, cfg loadConfig) sample {
	t.Helper()
	server, err := Serve(t.Context(), ServerConfig{Core: -1})
	require.NoError(t, err)
	defer func() { require.NoError(t, server.Close()) }()
	info, err := Ask(t.Context(), server.Info().Control)
	require.NoError(t, err)
	require.Equal(t, server.Info(), info)
	result, err := cfg.run(t.Context(), info)
	require.NoError(t, err)
	return result
}

func TestEveryDeliveryIsCounted(t *testing.T) {
	for _, c := range []struct {
		name     string
		cfg      loadConfig
		expected float64
	}{
		{"one zone", loadConfig{Clients: 5, Zones: 1, Hz: 20, For: time.Second}, 5 * 20 * 4},
		{"two zones, not acknowledged", loadConfig{Clients: 5, Zones: 2, Hz: 10, For: 500 * time.Millisecond, NoAck: true}, (3*2 + 2*1) * 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.cfg.Warmup = 100 * time.Millisecond
			r := run(t, c.cfg)
			v := r.values
			require.Equal(t, c.expected, v["expected"])
			require.Equal(t, c.expected, v["deliveries"])
			require.Zero(t, v["missing"])
			require.NotContains(t, v, "server_cores")
			require.Positive(t, v["p50_ms"])
			require.LessOrEqual(t, v["p50_ms"], v["p99_ms"])
			require.LessOrEqual(t, v["p999_ms"], v["max_ms"])
			require.Greater(t, v["bytes_per_delivery"], v["frame_bytes_per_delivery"])
			require.Contains(t, r.notes, noteTogether)
		})
	}
}

func TestLatestValuesMayBeFewer(t *testing.T) {
	v := run(t, loadConfig{Clients: 3, Zones: 1, Hz: 20, For: 500 * time.Millisecond, Coalesce: true}).values
	require.EqualValues(t, 3*10*2, v["expected"])
	require.Positive(t, v["deliveries"])
	require.Equal(t, v["expected"], v["deliveries"]+v["missing"])
}

func TestResultNamesStay(t *testing.T) {
	l := &load{pacers: []*pacer{{sent: 1}}}
	got, err := l.sample(Info{PID: -1}, look{machine: 1}, look{machine: 2, at: time.Second, server: Usage{Unix: 1}})
	require.NoError(t, err)
	for _, name := range []string{
		"updates", "expected", "deliveries", "missing", "deliveries_per_s", "p50_ms", "p99_ms", "p999_ms", "max_ms", "bytes_per_delivery",
		"server_cpu_s_per_million", "server_allocs_per_delivery", "server_cores", "client_cores", "server_rss_mb", "late_p99_ms", "others_cores",
	} {
		require.Contains(t, got.values, name)
		require.True(t, slices.ContainsFunc(allMetrics, func(m metric) bool { return m.name == name }), "%s has no text for people", name)
	}
}

func TestWrongConfigs(t *testing.T) {
	good := loadConfig{Clients: 4, Zones: 1, Hz: 10, For: time.Second}
	require.NoError(t, good.validate())
	for name, change := range map[string]func(*loadConfig){
		"alone":        func(c *loadConfig) { c.Clients = 1 },
		"alone in one": func(c *loadConfig) { c.Zones = 3 },
		"no rate":      func(c *loadConfig) { c.Hz = 0 },
		"too fast":     func(c *loadConfig) { c.Hz = 1000 },
		"no time":      func(c *loadConfig) { c.For = 0 },
		"for ever":     func(c *loadConfig) { c.For = 2 * time.Hour },
	} {
		c := good
		change(&c)
		require.ErrorIs(t, c.validate(), ErrConfig, name)
	}
}

func TestWrongServersAreRefused(t *testing.T) {
	server, err := Serve(t.Context(), ServerConfig{Core: -1})
	require.NoError(t, err)
	defer func() { require.NoError(t, server.Close()) }()
	info := server.Info()
	info.Pin = "00"
	_, err = loadConfig{Clients: 2, Zones: 1, Hz: 10, For: time.Second}.run(t.Context(), info)
	require.ErrorContains(t, err, "pin")
	_, err = Ask(t.Context(), "127.0.0.1:1")
	require.Error(t, err)
}

func TestProfileIsWritten(t *testing.T) {
	server, err := Serve(t.Context(), ServerConfig{Core: -1})
	require.NoError(t, err)
	defer func() { require.NoError(t, server.Close()) }()
	path := filepath.Join(t.TempDir(), "cpu.prof")
	require.NoError(t, <-profile(t.Context(), server.Info(), time.Second, path))
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Positive(t, info.Size())
}

func TestStamps(t *testing.T) {
	for _, at := range []time.Duration{0, time.Microsecond, 32_768 * time.Microsecond, time.Minute, 536 * time.Second, time.Hour} {
		at = at.Truncate(time.Microsecond)
		value := appendStamp(nil, at, 7)
		n, err := fields.Skip(value)
		require.NoError(t, err)
		require.Len(t, value, n)
		for _, latency := range []time.Duration{0, 1500 * time.Nanosecond, 3 * time.Millisecond, 4 * time.Minute} {
			stamp, err := readStamp(value)
			require.NoError(t, err)
			require.Equal(t, at, stampTime(stamp, at+latency), "%v after %v", latency, at)
			require.Equal(t, max(at-time.Microsecond, 0), stampTime(stamp, max(at-time.Microsecond, 0)), "a little early")
		}
	}
	for i := range 4 {
		_, err := readStamp(appendStamp(nil, time.Second, 7)[:i])
		require.ErrorIs(t, err, fields.ErrShort)
	}
}

func TestTimerWaits(t *testing.T) {
	w, err := newTimer()
	require.NoError(t, err)
	defer func() { require.NoError(t, w.close()) }()
	require.NoError(t, w.until(time.Now().Add(-time.Second)))
	at := time.Now().Add(2 * time.Millisecond)
	require.NoError(t, w.until(at))
	require.False(t, time.Now().Before(at))
}
