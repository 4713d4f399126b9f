//go:build linux

package main

import (
	"strconv"

	"github.com/otpd/otpd/bench/world"
)

var (
	onSQLite   = system{name: "sqlite", title: "SQLite"}
	onPostgres = system{name: "postgres", title: "PostgreSQL"}
)

// purchaseRows returns the rows about calls that wait for the database.
func purchaseRows() (rows []row) {
	for _, s := range []system{onSQLite, onPostgres} {
		for _, rate := range []int{30, 500, 5000} {
			rows = append(rows, row{table: "purchases", workload: world.Purchases, rate: rate}.on(s, 100, 3))
		}
	}
	return rows
}

func (all results) purchases(rows []row) *table {
	t := newTable("database", "calls a second", "p50", "p99", "CPU for a call, µs", "runs")
	for _, r := range rows {
		x := all.median(r)
		t.add(title(r, x), figure(float64(r.rate), 0), figure(x.P50, 1), figure(x.P99, 1), figure(cost(x), 0),
			strconv.Itoa(len(all[r.name()])))
	}
	return t
}
