package bench

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// counted is a report of two rows, whose values grow with each run.
func counted(t *testing.T, runs int, offset float64) *Report {
	t.Helper()
	n := 0.0
	row := func(name string, receivers float64) job {
		return job{name: name, run: func(context.Context) (sample, error) {
			n++
			return sample{values: map[string]float64{"p50_ms": n + offset, "deliveries_per_s": 1e6 * receivers}}, nil
		}}
	}
	r, err := measure(t.Context(), runs, []job{row("ten", 10), row("hundred", 100)}, func(string) {})
	require.NoError(t, err)
	r.Bench = "route"
	return r
}

func TestRunsAreInterleavedAndSummedUp(t *testing.T) {
	r := counted(t, 3, 0)
	require.Equal(t, Stat{Median: 3, Min: 1, Max: 5, Runs: []float64{1, 3, 5}}, r.row("ten").Values["p50_ms"])
	require.Equal(t, Stat{Median: 4, Min: 2, Max: 6, Runs: []float64{2, 4, 6}}, r.row("hundred").Values["p50_ms"])
	require.Equal(t, 2.5, newStat([]float64{4, 1, 2, 3}).Median)
	text := r.Text()
	require.Contains(t, text, "4 (2-6)")
	require.Contains(t, r.Markdown(), "| ten | 10.0 M | 3 (1-5) |")
}

func TestWrongMeasuresFail(t *testing.T) {
	one := func(runs int, v float64, err error) error {
		_, err = measure(t.Context(), runs, []job{{name: "row", run: func(context.Context) (sample, error) {
			return sample{values: map[string]float64{"p50_ms": v}}, err
		}}}, func(string) {})
		return err
	}
	require.ErrorIs(t, one(0, 1, nil), ErrConfig)
	require.ErrorContains(t, one(1, math.NaN(), nil), "row: p50_ms is NaN")
	require.ErrorContains(t, one(1, 1, errors.New("no luck")), "row: no luck")
}

func TestReportsAreSavedAndCompared(t *testing.T) {
	path := filepath.Join(t.TempDir(), "r.json")
	before := counted(t, 3, 0)
	require.NoError(t, before.Write(path))
	read, err := ReadReport(path)
	require.NoError(t, err)
	require.Equal(t, before, read)

	text := counted(t, 3, 100).Compare(read)
	require.Contains(t, text, "3 (1-5)")
	require.Contains(t, text, "-> 103 (101-105)")
	require.Contains(t, text, "% worse")
	require.Contains(t, counted(t, 3, -100).Compare(read), "% better")
	require.Contains(t, counted(t, 3, 1).Compare(read), "runs overlap")
	require.Contains(t, counted(t, 3, 0).Compare(read), "same")
	require.Contains(t, counted(t, 1, 1).Compare(read), "a single run says little")
	other := counted(t, 1, 0)
	other.Rows[0].Name, other.Rows[1].Name, other.Machine.Cores = "x", "y", 99
	require.Contains(t, other.Compare(read), "no row of the same name")
	require.Contains(t, other.Compare(read), "the machines differ")

	for name, text := range map[string]string{
		"no JSON": "{", "another JSON": `{"a":1}`, "a row of nothing": `{"bench":"route","rows":[null]}`,
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		_, err := ReadReport(path)
		require.ErrorIs(t, err, ErrConfig, name)
		require.ErrorContains(t, err, path, name)
	}
	_, err = ReadReport(path + ".none")
	require.ErrorIs(t, err, ErrConfig)
}

func TestNumbersReadWell(t *testing.T) {
	for v, want := range map[float64]string{
		0: "0", 7: "7", 0.034: "0.034", 0.456: "0.46", 1.234: "1.23", 56.78: "56.8", 123.4: "123", 9999: "9999", 24567: "24.6 k", 198000: "198 k",
		3.2e6: "3.20 M", 14e6: "14.0 M", -56.78: "-56.8",
	} {
		require.Equal(t, want, number(v))
	}
}

func TestResultsAreJSON(t *testing.T) {
	b, err := json.Marshal(counted(t, 1, 0))
	require.NoError(t, err)
	var got map[string]any
	require.NoError(t, json.Unmarshal(b, &got))
	for _, name := range []string{"bench", "method", "command", "runs", "machine", "commit", "time", "rows"} {
		require.Contains(t, got, name)
	}
	require.Contains(t, got["machine"], "cores")
	require.Contains(t, got["rows"].([]any)[0], "values")
}
