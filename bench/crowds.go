//go:build linux

package main

import (
	"fmt"
	"strconv"

	"github.com/otpd/otpd/bench/load"
	"github.com/otpd/otpd/bench/world"
)

// crowdRows returns the rows about traffic.
func crowdRows() []row {
	walk := row{table: "bytes", workload: world.Walk, budget: "auto"}
	body := row{table: "bytes", workload: world.Template, budget: "auto"}
	grid := row{table: "bytes", workload: world.Grid, budget: "auto"}
	budget := row{table: "budget", workload: world.Wedding, budget: "32kB"}
	slow := row{table: "slow", workload: world.Wedding, budget: "auto", link: 50_000}

	whole := func(r row) row {
		r.whole = true
		return r
	}

	return []row{
		walk.on(otpd, 300, 1), walk.on(alsoQUIC, 300, 1), whole(walk).on(otpd, 300, 1),
		body.on(otpd, 200, 1), body.on(alsoQUIC, 200, 1), whole(body).on(otpd, 200, 1),
		grid.on(otpd, 300, 1), whole(grid).on(otpd, 300, 1),

		budget.on(otpd, 50, 1), budget.on(alsoQUIC, 50, 1), budget.on(otpd, 100, 1),

		slow.on(otpd, 1, 1), slow.on(alsoQUIC, 1, 1),
	}
}

// traffic returns the KB that one player receives in a second.
func traffic(r row, x load.Result) float64 { return x.Rate * x.Bytes / float64(r.players) / 1000 }

// weddingLine has the further figures of a wedding, for the terminal.
func weddingLine(r row, x load.Result) string {
	if r.workload != world.Wedding {
		return ""
	}
	return fmt.Sprintf("\n    %s KB/s a player, near movers %s Hz, oldest %s ms, p99 of calls %s ms",
		figure(traffic(r, x), 1), figure(x.NearRate, 1), figure(x.Oldest, 0), figure(x.CallP99, 0))
}

func (all results) bytes(rows []row) *table {
	t := newTable("game", "players", "server", "bytes", "KB/s a player", "cores", "runs")
	for _, r := range rows {
		x := all.median(r)
		t.add(string(r.workload), strconv.Itoa(r.players), title(r, x), figure(x.Bytes, 1), figure(traffic(r, x), 1),
			figure(x.Cores, 2), strconv.Itoa(len(all[r.name()])))
	}
	return t
}

func (all results) wedding(rows []row) *table {
	t := newTable("players", "server", "cores", "KB/s a player", "near movers, Hz", "oldest", "own avatar, p50", "p99",
		"calls, p99", "runs")
	for _, r := range rows {
		x := all.median(r)
		t.add(strconv.Itoa(r.players), title(r, x), figure(x.Cores, 2), figure(traffic(r, x), 1), figure(x.NearRate, 1),
			figure(x.Oldest, 0), figure(x.P50, 0), figure(x.P99, 0), figure(x.CallP99, 0),
			strconv.Itoa(len(all[r.name()])))
	}
	return t
}
