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

	require.Contains(t, all.players([]row{theirs, ours}).String(), "**1.50**")
}
