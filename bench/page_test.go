//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/bench/load"
)

func TestPageGetsMediansAndRatiosAndStaysShort(t *testing.T) {
	page, err := os.ReadFile("../docs/performance.md")
	require.NoError(t, err)
	o := &options{page: filepath.Join(t.TempDir(), "performance.md"), time: 20 * time.Second}
	require.NoError(t, os.WriteFile(o.page, page, 0o644))
	all := results{}
	for _, r := range allRows() {
		for _, cores := range []float64{0.9, 0.2, 0.4} {
			if r.system != colyseus {
				cores /= 2
			}
			all[r.name()] = append(all[r.name()], load.Result{Rate: 200_000, Came: 1, Cores: cores, Others: 0.2})
		}
	}
	for _, p := range pairs(allRows()) {
		ours, theirs := p.names()
		all[ours], all[theirs] = all[p.ours.name()], all[p.theirs.name()]
	}
	require.NoError(t, all.writePage(o))
	page, err = os.ReadFile(o.page)
	require.NoError(t, err)
	require.Contains(t, string(page), "| 300 | otpd (disturbed) | 0.20 | 1.00 | **0.50** (0.50 to 0.50) |")
	require.Equal(t, 7, strings.Count(string(page), "Runs of 20 s"))

	some := results{}
	for _, r := range allRows() {
		if r.table == "crowd" || r.system == colyseus {
			some[r.name()] = all[r.name()]
		}
	}
	o.time = time.Second
	require.NoError(t, some.writePage(o))
	page, err = os.ReadFile(o.page)
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(page), "Runs of 1 s"), "only the table that has all its rows")
	require.Equal(t, 6, strings.Count(string(page), "Runs of 20 s"))
}

func TestRowsHaveNamesOfTheirOwn(t *testing.T) {
	names := map[string]bool{}
	for _, r := range allRows("a", "b") {
		require.False(t, names[r.name()], r.name())
		names[r.name()] = true
	}
	require.True(t, names["groups-tick-500@b"])
	require.True(t, names["budget-otpd-100@a"])
	require.True(t, names["idle-quic-5000@a"])
	require.False(t, names["groups-colyseus-500@b"])
}
