//go:build linux

package main

import (
	"fmt"

	"github.com/otpd/otpd/bench/load"
	"github.com/otpd/otpd/bench/world"
)

// system is a server and the way to reach it.
type system struct {
	name, title string
	protocol    load.Protocol
	apart       bool // the game has a process of its own
	standby     bool // a second daemon has the standby
	bare        bool // bench/floor
}

var (
	colyseus  = system{name: "colyseus", title: "Colyseus", protocol: load.Colyseus}
	otpd      = system{name: "otpd", title: "otpd"}
	otpdTick  = system{name: "tick", title: "otpd, events and one `Tick`"}
	otpdApart = system{name: "apart", title: "otpd, game apart", apart: true}
	otpdPair  = system{name: "standby", title: "otpd with a standby", standby: true}
	otpdQUIC  = system{name: "otpd", title: "otpd by QUIC", protocol: load.QUIC}
	floor     = system{name: "floor", title: "the floor", bare: true}
	floorQUIC = system{name: "floor", title: "the floor by QUIC", protocol: load.QUIC, bare: true}
)

// row is one line of a table.
type row struct {
	table                     string
	workload                  world.Workload
	system                    system
	players, group, creatures int
	hot                       bool
	runs                      int    // at most; 0: no limit
	commit                    string // of its programs; empty: this checkout
}

func (r row) name() string {
	name := fmt.Sprintf("%s-%s-%d", r.table, r.system.name, r.players)
	if r.hot {
		name += "-hot"
	}
	if r.commit != "" {
		name += "@" + r.commit
	}
	return name
}

// program returns the name of what players connect to, unless the game is apart.
func (r row) program() string {
	switch {
	case r.system == colyseus:
		return "colyseus"
	case r.system.bare:
		return "floor"
	case r.workload == world.Template:
		return "template"
	}
	return "game"
}

// on returns the row for a system, with a limit for its runs.
func (r row) on(s system, runs int) row {
	r.system, r.runs = s, runs
	return r
}

// with returns the row for a system and other players, with one run.
func (r row) with(s system, players int) row {
	r.players = players
	return r.on(s, 1)
}

// allRows returns the rows of all tables. Each of otpd's is followed by itself at the earlier commits.
func allRows(commits ...string) (rows []row) {
	grid := row{table: "grid", workload: world.Grid, players: 300}
	groups := row{table: "groups", workload: world.Groups, players: 500, group: 10, creatures: 5}
	crowd := row{table: "crowd", workload: world.Groups, players: 300, group: 300}
	template := row{table: "template", workload: world.Template}
	transfers := row{table: "transfers", workload: world.Transfers, players: 64}
	tick, quic, hot := groups, groups, transfers
	tick.workload, quic.table, quic.players, hot.hot = world.Tick, "quic", 300, true
	for _, r := range []row{
		grid.on(colyseus, 0), grid.on(otpd, 0), grid.with(colyseus, 500), grid.with(otpd, 500), grid.on(floor, 1),
		groups.on(colyseus, 0), groups.on(otpd, 0), tick.on(otpdTick, 3), groups.on(otpdApart, 1), groups.on(otpdPair, 3), groups.on(floor, 1),
		groups.with(colyseus, 1000), groups.with(otpd, 1000), quic.on(otpdQUIC, 1), quic.on(floorQUIC, 1),
		template.with(otpd, 100), template.with(otpd, 200), template.with(otpd, 400), template.with(floor, 400),
		crowd.on(colyseus, 1), crowd.on(otpd, 1), crowd.on(floor, 1),
		transfers.on(otpd, 3), hot.on(otpd, 1), transfers.on(otpdApart, 1), transfers.on(otpdPair, 1),
	} {
		rows = append(rows, r)
		for _, r.commit = range commits {
			if r.system != colyseus && !r.system.bare {
				rows = append(rows, r)
			}
		}
	}
	return rows
}
