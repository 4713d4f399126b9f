//go:build linux

package main

import (
	"encoding/xml"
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
	require.NoError(t, all.writePage(o))
	page, err = os.ReadFile(o.page)
	require.NoError(t, err)
	require.Contains(t, string(page), "| 2,000 | otpd (disturbed) | 0.20 | 1.00 | **0.50** |")
	require.Equal(t, 4, strings.Count(string(page), "Medians of 3 runs of 20 s"))
	require.LessOrEqual(t, strings.Count(string(page), "\n"), 120)
	drawing, err := os.ReadFile(filepath.Join(filepath.Dir(o.page), "performance.svg"))
	require.NoError(t, err)
	require.NoError(t, xml.Unmarshal(drawing, new(struct{})))
}
