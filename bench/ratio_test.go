//go:build linux

package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/bench/load"
)

// The machine has become half as fast after the first round, in which alone otpd has run.
func TestARatioComparesTheSameRounds(t *testing.T) {
	groups := row{table: "groups"}
	ours, theirs := groups.on(otpd, 500, 1), groups.on(colyseus, 500, 3)
	run := func(cores float64) load.Result { return load.Result{Rate: 100_000, Came: 1, Cores: cores} }
	all := results{
		ours.name():   {run(0.3)},
		theirs.name(): {run(0.2), run(0.4), run(0.4)},
	}

	require.Contains(t, all.players([]row{theirs, ours}).String(), "**1.50** |")
}

func TestARatioHasItsRangeOverTheRounds(t *testing.T) {
	groups := row{table: "groups"}
	ours, theirs, larger := groups.on(otpd, 500, 0), groups.on(colyseus, 500, 0), groups.on(colyseus, 1000, 0)
	earlier := ours
	earlier.commit = "a"

	run := func(cores float64) load.Result { return load.Result{Rate: 100_000, Came: 1, Cores: cores} }
	all := results{
		ours.name():    {run(0.3), run(0.5), run(0.44)},
		theirs.name():  {run(0.2), run(0.4), run(0.4)},
		larger.name():  {run(0.8)},
		earlier.name(): {run(0.6)},
	}
	rows := []row{theirs, ours, earlier, larger}

	require.Contains(t, all.players(rows).String(), "| **1.10** (1.10 to 1.50) |")
	require.Equal(t, "    CPU against groups-colyseus-500: 1.10 (1.10 to 1.50)\n"+
		"    CPU against groups-otpd-500@a: 0.50\n", all.ratioLines(ours, rows))
	require.Empty(t, all.ratioLines(theirs, rows))
}
