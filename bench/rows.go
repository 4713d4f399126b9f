//go:build linux

package main

import (
	"cmp"
	"fmt"
	"os/exec"
	"slices"
	"time"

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
	ledger      bool // both purses of a transfer are marked
}

var (
	colyseus  = system{name: "colyseus", title: "Colyseus", protocol: load.Colyseus}
	otpd      = system{name: "otpd", title: "otpd"}
	otpdTick  = system{name: "tick", title: "otpd, events and one `Tick`"}
	otpdApart = system{name: "apart", title: "otpd, game apart", apart: true}
	otpdPair  = system{name: "standby", title: "otpd with a standby", standby: true}
	otpdBooks = system{name: "ledger", title: "otpd with a ledger", ledger: true}
	otpdQUIC  = system{name: "otpd", title: "otpd by QUIC", protocol: load.QUIC}
	alsoQUIC  = system{name: "quic", title: "otpd by QUIC", protocol: load.QUIC} // in a table that has otpd, too
	otpdFog   = system{name: "otpd", title: "otpd with fog"}
	otpdClear = system{name: "clear", title: "otpd without fog"}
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
	killed                    bool   // the players log in again after their server was killed
	unrewarded                bool   // nobody on the grid gets a reward, so nothing is stored
	halved                    bool   // two inputs share a packet, and the server beats at that rate
	whole                     bool   // players do not read small values
	budget                    string // the setting; empty: off
	link                      int    // bytes a second for each player; 0: no limit
	rate                      int    // of purchases: calls a second, of all players together
	twin                      bool   // it runs beside an equal row
	runs                      int    // at most; 0: no limit
	commit                    string // of its programs; empty: this checkout
}

func (r row) name() string {
	name := fmt.Sprintf("%s-%s-%d", r.table, r.system.name, r.players)
	if r.rate > 0 {
		name += fmt.Sprint("-at", r.rate)
	}
	if r.hot {
		name += "-hot"
	}
	if r.unrewarded {
		name += "-unrewarded"
	}
	if r.killed {
		name += "-killed"
	}
	if r.halved {
		name += "-halved"
	}
	if r.table == "bytes" && r.workload != world.Walk {
		name += "-" + string(r.workload)
	}
	if r.whole {
		name += "-whole"
	}
	if r.twin {
		name += "-twin"
	}
	if r.commit != "" {
		name += "@" + r.commit
	}
	return name
}

// title names the server of a row, and what is special about its work.
func (r row) title() string {
	switch {
	case r.unrewarded:
		return r.system.title + ", without rewards"
	case r.killed:
		return r.system.title + ", after a kill"
	case r.whole:
		return r.system.title + ", whole values"
	case r.halved:
		return r.system.title + ", 15 packets a second"
	}
	return r.system.title
}

// warmUp returns the time under load that is not counted. The compiler of Colyseus's runtime needs long, and the rows
// that are compared with it get as much.
func (r row) warmUp() time.Duration {
	compared := slices.ContainsFunc(allRows(), func(peer row) bool {
		return peer.system == colyseus && peer.table == r.table
	})
	if compared {
		return 15 * time.Second
	}
	if r.workload == world.Wedding { // sessions have to find their rates
		return 15 * time.Second
	}
	if r.workload == world.Idle { // clients send more at the beginning of a session
		return 30 * time.Second
	}
	return 2 * time.Second
}

// measured returns the measured time of a run: the one that was asked for, or the row's own if that is 0.
func (r row) measured(asked time.Duration) time.Duration {
	if r.workload == world.Idle { // each session has to send something meanwhile
		return cmp.Or(asked, 20*time.Second)
	}
	return cmp.Or(asked, 10*time.Second)
}

// exists reports whether the row's commit has what the row needs.
func (r row) exists() bool {
	if r.budget != "" {
		return hasProgram(r.commit, "crowd")
	}
	return r.program() != "lobby" || hasProgram(r.commit, "lobby")
}

// hasProgram reports whether a commit has a program in bench. The empty commit is this checkout.
func hasProgram(commit, program string) bool {
	if commit == "" {
		return true
	}

	found, err := exec.Command("git", "ls-tree", "--full-tree", commit, "bench/"+program).Output()
	return err != nil || len(found) > 0 // the build explains what is wrong with an unknown commit
}

// program returns the name of what players connect to, unless the game is apart.
func (r row) program() string {
	switch {
	case r.system == colyseus:
		return "colyseus"
	case r.table == "fog":
		return "fog"
	case r.workload == world.Logins || r.workload == world.Idle:
		return "lobby"
	case r.system.bare:
		return "floor"
	case r.workload == world.Template:
		return "template"
	case r.workload == world.Walk || r.workload == world.Wedding:
		return "crowd"
	}
	return "game"
}

// classes returns the name of the program that has the schema. The floor has none, and stands beside otpd.
func (r row) classes() string { return r.on(otpd, 0, 0).program() }

// on returns the row for a system and so many players, with a limit for its runs.
func (r row) on(s system, players, runs int) row {
	r.system, r.players, r.runs = s, players, runs
	return r
}

// allRows returns the rows of all tables. Each of otpd's is followed by itself at the earlier commits.
func allRows(commits ...string) (rows []row) {
	grid := row{table: "grid", workload: world.Grid}
	groups := row{table: "groups", workload: world.Groups, group: 10, creatures: 5}
	crowd := row{table: "crowd", workload: world.Groups, group: 300}
	template := row{table: "template", workload: world.Template}
	transfers := row{table: "transfers", workload: world.Transfers}
	tick, quic, hot := groups, groups, transfers
	tick.workload, quic.table, hot.hot = world.Tick, "quic", true

	unrewarded := grid
	unrewarded.unrewarded = true
	halved := template
	halved.halved = true

	for _, r := range []row{
		grid.on(colyseus, 300, 0), grid.on(otpd, 300, 0),
		unrewarded.on(colyseus, 300, 3), unrewarded.on(otpd, 300, 3),
		grid.on(alsoQUIC, 300, 3), grid.on(floor, 300, 1),
		grid.on(colyseus, 400, 1), grid.on(colyseus, 500, 1), grid.on(otpd, 500, 1), grid.on(otpd, 700, 1),

		groups.on(colyseus, 500, 0), groups.on(otpd, 500, 0), tick.on(otpdTick, 500, 1),
		groups.on(otpdApart, 500, 3), groups.on(otpdPair, 500, 1), groups.on(floor, 500, 1),
		groups.on(colyseus, 1000, 1), groups.on(otpd, 1000, 1), groups.on(colyseus, 1400, 1), groups.on(otpd, 1400, 1),

		quic.on(otpdQUIC, 300, 1), quic.on(floorQUIC, 300, 1),

		template.on(otpd, 100, 1), template.on(alsoQUIC, 100, 1), template.on(otpd, 200, 1), template.on(otpd, 400, 1),
		template.on(floor, 400, 1), template.on(otpd, 600, 1), halved.on(otpd, 800, 1),

		crowd.on(colyseus, 300, 3), crowd.on(otpd, 300, 3), crowd.on(floor, 300, 1),

		transfers.on(otpd, 64, 3), hot.on(otpd, 64, 1), transfers.on(otpdApart, 64, 1), transfers.on(otpdPair, 64, 1),
		transfers.on(otpdBooks, 64, 3),
	} {
		rows = append(rows, r)
		for _, r.commit = range commits {
			if r.system != colyseus && !r.system.bare && !r.halved { // releases before 0.5.0 have no beat
				rows = append(rows, r)
			}
		}
	}

	fog := row{table: "fog", workload: world.Grid} // no release has it
	rows = append(rows, fog.on(otpdClear, 200, 3), fog.on(otpdFog, 200, 3))
	rows = append(rows, purchaseRows()...)

	for _, r := range append(crowdRows(), sessionRows()...) {
		rows = append(rows, r)
		for _, r.commit = range commits {
			rows = append(rows, r)
		}
	}
	return rows
}
