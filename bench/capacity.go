//go:build linux

package main

import (
	"slices"
	"strings"

	"github.com/otpd/otpd/bench/load"
)

// carries reports whether a server has served its players well.
func carries(x load.Result) bool { return x.P99 < 100 && x.Came >= 0.97 }

// capacity says how many players a core carries, for each workload and server that was measured at three sizes or more.
// It returns nil unless all of these rows were measured.
func (all results) capacity() *table {
	var kinds []row
	sizes := map[row][]row{}
	for _, r := range allRows() {
		kind := r.on(r.system, 0, 0)
		if sizes[kind] == nil {
			kinds = append(kinds, kind)
		}
		sizes[kind] = append(sizes[kind], r)
	}

	t := newTable("game", "server", "players with p99 below 100 ms", "players tried, with their p99")
	for _, kind := range kinds {
		rows := sizes[kind]
		if len(rows) < 3 {
			continue
		}
		if !all.have(rows...) {
			return nil
		}

		slices.SortFunc(rows, func(a, b row) int { return a.players - b.players })
		carried := "none of these"
		var tried []string
		for _, r := range rows {
			x, players := all.median(r), figure(float64(r.players), 0)
			if carries(x) {
				carried = "**" + players + "**"
			}
			tried = append(tried, players+": "+figure(x.P99, 0))
		}
		t.add(kind.table, kind.title(), carried, strings.Join(tried, "; "))
	}
	return t
}
