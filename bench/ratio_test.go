//go:build linux

package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/bench/load"
)

// The machine has another speed in each round, and yet another while the rows run alone.
func TestARatioComparesServersThatRanAtOnce(t *testing.T) {
	groups := row{table: "groups"}
	p := pair{groups.on(otpd, 500, 0), groups.on(colyseus, 500, 0)}
	run := func(cores float64) load.Result { return load.Result{Rate: 100_000, Came: 1, Cores: cores} }

	ours, theirs := p.names()
	all := results{
		p.ours.name():   {run(0.9)},
		p.theirs.name(): {run(0.1)},
		ours:            {run(0.22), run(0.48), run(0.39)},
		theirs:          {run(0.2), run(0.4), run(0.3)},
	}
	require.Contains(t, all.players([]row{p.theirs, p.ours}).String(), "| **1.20** (0.97 to 1.47) |")

	all[ours] = all[ours][:1]
	require.Equal(t, "groups-otpd-500 against groups-colyseus-500: 1.100 in 1 rounds", all.ratioLine(p))
}

func TestStudentsQuantiles(t *testing.T) {
	for degrees, want := range map[float64]float64{2: 4.303, 4: 2.776, 5: 2.571, 9: 2.262, 30: 2.042} {
		require.InEpsilon(t, want, student(degrees), 0.02)
	}
}

func TestFlagsChooseThePairs(t *testing.T) {
	for _, c := range []struct {
		options
		want []string
	}{
		{options{rows: "^groups-(otpd|colyseus)-500", before: "HEAD"}, []string{
			"groups-otpd-500 beside groups-colyseus-500", "groups-otpd-500 beside groups-otpd-500@HEAD",
		}},
		{options{rows: "^grid-otpd-300", against: "grid-otpd-300-unrewarded"}, []string{
			"grid-otpd-300 beside grid-otpd-300-unrewarded",
			"grid-otpd-300-unrewarded beside grid-otpd-300-unrewarded-twin",
		}},
	} {
		_, compared, err := c.choose()
		require.NoError(t, err)

		var got []string
		for _, p := range compared {
			ours, _ := p.names()
			got = append(got, ours)
		}
		require.Equal(t, c.want, got)
	}

	_, _, err := (&options{against: "grid"}).choose()
	require.ErrorContains(t, err, "-against")
}
