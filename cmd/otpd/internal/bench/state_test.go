package bench

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStateIsMeasured(t *testing.T) {
	cfg := stateCmd{For: 10 * time.Millisecond, Fill: []int{0, 2000}, Creates: 1000, Delete: 300}
	jobs, err := cfg.jobs()
	r := measured(t, jobs, err)
	require.Len(t, r.Rows, 2+2+1)
	for _, row := range r.Rows[:4] {
		require.Positive(t, row.value(t, "operations_per_s"), row.Name)
		require.InEpsilon(t, 1e9/row.value(t, "operations_per_s"), row.value(t, "ns_per_operation"), 0.01)
		require.GreaterOrEqual(t, row.value(t, "allocs_per_operation"), 0.0)
	}
	require.Positive(t, r.Rows[4].value(t, "median_ms"))
	cfg.Creates = 0
	_, err = cfg.jobs()
	require.ErrorIs(t, err, ErrConfig)
}

func TestRoutingIsMeasured(t *testing.T) {
	route := routeCmd{Receivers: []int{1, 3}, Size: 32, Batch: 16, For: 20 * time.Millisecond, Bus: true}
	jobs, err := route.jobs()
	r := measured(t, jobs, err)
	require.Len(t, r.Rows, 5)
	for i, row := range r.Rows {
		require.Positive(t, row.value(t, "deliveries_per_s"), row.Name)
		if i >= 2 {
			require.Positive(t, row.value(t, "max_ms"), row.Name)
			require.LessOrEqual(t, row.value(t, "p50_ms"), row.value(t, "p99_ms"), row.Name)
		}
	}
	require.Equal(t, "3 receivers, one goroutine", r.Rows[1].Name)
	for name, wrong := range map[string]routeCmd{
		"no time": {Receivers: []int{1}, Size: 1, Batch: 1}, "no receivers": {Receivers: []int{0}, Size: 1, Batch: 1, For: time.Second},
		"no bytes": {Receivers: []int{1}, Batch: 1, For: time.Second},
	} {
		_, err := wrong.jobs()
		require.ErrorIs(t, err, ErrConfig, name)
	}
}

// measured runs jobs once.
func measured(t *testing.T, jobs []job, err error) *Report {
	t.Helper()
	require.NoError(t, err)
	r, err := measure(t.Context(), 1, jobs, func(string) {})
	require.NoError(t, err)
	return r
}

func (r *Row) value(t *testing.T, name string) float64 {
	t.Helper()
	require.Contains(t, r.Values, name, r.Name)
	return r.Values[name].Median
}
