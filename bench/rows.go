//go:build linux

package main

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/bench/load"
	"github.com/otpd/otpd/bench/world"
)

// system is a server and the way to reach it.
type system struct {
	name, title string
	protocol    load.Protocol
	apart       bool // the game has a process of its own
	rooms       bool // each group has a Tick of its own
	standby     bool // a second daemon has the standby
}

var (
	colyseus  = system{name: "colyseus", title: "Colyseus", protocol: load.Colyseus}
	otpd      = system{name: "otpd", title: "otpd", protocol: load.WebSocket}
	otpdRooms = system{name: "rooms", title: "otpd, a `Tick` for each group", protocol: load.WebSocket, rooms: true}
	otpdApart = system{name: "apart", title: "otpd, game apart", protocol: load.WebSocket, apart: true}
	otpdQUIC  = system{name: "quic", title: "otpd by QUIC", protocol: load.QUIC}
	otpdPair  = system{name: "standby", title: "otpd with a standby", protocol: load.WebSocket, standby: true}
)

// row is one line of a table.
type row struct {
	workload           world.Workload
	system             system
	players            int
	creatures, entries int
	hot                bool
	once               bool // it is not repeated
}

const (
	usualCreatures = 5
	connections    = 64 // for transfers
	growthPlayers  = 500
)

func (r row) name() string {
	name := fmt.Sprintf("%s-%s", r.workload, r.system.name)
	switch {
	case r.hot:
		return name + "-hot"
	case r.workload == world.Transfers:
		return name
	case r.entries > 0:
		name += fmt.Sprint("-entries", r.entries)
	case r.creatures > usualCreatures:
		name += fmt.Sprint("-creatures", r.creatures)
	}
	return fmt.Sprintf("%s-%d", name, r.players)
}

func tick(s system, players int) row {
	return row{workload: world.Tick, system: s, players: players, creatures: usualCreatures, once: players < 1000}
}

func tickRows() []row {
	return []row{
		tick(colyseus, 1000), tick(otpd, 1000), tick(otpdRooms, 1000), tick(otpdApart, 1000), tick(otpdQUIC, 1000), tick(otpdQUIC, 1500),
		tick(colyseus, 2000), tick(otpd, 2000), tick(otpdApart, 2000),
	}
}

func moveRows() (rows []row) {
	for _, players := range []int{1000, 2000} {
		for _, s := range []system{colyseus, otpd} {
			rows = append(rows, row{workload: world.Move, system: s, players: players})
		}
	}
	return rows
}

func transferRows() []row {
	r := row{workload: world.Transfers, system: otpd, players: connections}
	hot, apart := r, r
	hot.hot, apart.system = true, otpdApart
	return []row{r, hot, apart}
}

// standbyRows are for docs/operations/scaling.md, beside the same rows of a single daemon.
func standbyRows() []row {
	return []row{tick(otpdPair, 1000), {workload: world.Transfers, system: otpdPair, players: connections}}
}

// growth is a row beside one that has ten times as much of something.
type growth struct {
	what         string
	small, large row
}

func growths() (all []growth) {
	for _, s := range []system{colyseus, otpd} {
		all = append(all, growth{"200 to 2,000 players", tick(s, 200), tick(s, 2000)})
	}
	for _, s := range []system{colyseus, otpd} {
		many := tick(s, growthPlayers)
		many.creatures *= 10
		all = append(all, growth{"5 to 50 creatures in each group", tick(s, growthPlayers), many})
	}
	few, many := tick(otpd, growthPlayers), tick(otpd, growthPlayers)
	few.entries, many.entries = 10, 100
	return append(all, growth{"10 to 100 entries in each avatar's map", few, many})
}

func allRows() []row {
	rows := slices.Concat(tickRows(), moveRows(), transferRows(), standbyRows())
	for _, g := range growths() {
		for _, r := range []row{g.small, g.large} {
			if !slices.Contains(rows, r) {
				rows = append(rows, r)
			}
		}
	}
	return rows
}
