package games

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A game in which nothing moves passes, too. These show that each way for a token to travel does move one.
func TestTokensTravelInEachWay(t *testing.T) {
	hopper := Tick{Chests: true, Do: Instant{Carry{From: Me, To: Second, Far: true}}}

	for name, c := range map[string]struct {
		steps  []Step
		stamps int
	}{
		"to an offline hero":     {[]Step{Call{Do: Script{Send{From: Me, To: Bob}}}}, 2},
		"there and back":         {[]Step{Call{Do: Script{Send{From: Me, To: Bank, Back: true, Refused: true}}}}, 3},
		"from Transact":          {[]Step{Call{Do: Script{Wire{From: Bob, To: First}}}}, 2},
		"into a sleeping cell":   {[]Step{Call{Do: Script{Send{From: Me, To: NextDoor, Later: true, In: 9000}}}}, 2},
		"by a Do":                {[]Step{Call{Do: Script{Carry{From: Me, To: First, Far: true}}}}, 2},
		"by a Do with no holder": {[]Step{Wait{For: 2200}, hopper}, 2 * realms * maxVisits},
		"as a badge":             {[]Step{Call{Do: Script{Wear{Hero: Me, From: First}}}}, 1},
		"not with a taken name":  {[]Step{Call{Do: Script{Wear{Hero: Me, From: First, Rename: true, Name: 1}}}}, 0},
		"out of a silo":          {[]Step{Call{Do: Script{Transact{From: Bob, To: Me, FromSilo: true}}}}, 1},
		"at a logout":            {[]Step{Leave{Logout: true, Do: Instant{Build{From: Me, At: Here}}}, Rest{}}, 1},
		"at a change of map":     {[]Step{Leave{Do: Instant{Give{From: Me, To: First}}}, Rest{}}, 1},
		"not after one":          {[]Step{Leave{Disable: true, Do: Instant{Give{From: Me, To: First}}}, Rest{}}, 0},
		"until it is cancelled": {[]Step{
			Call{Do: Script{Send{From: Me, To: Bob, Later: true, In: 500}, Commit{}, Recall{To: First}}},
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			r := play(t, Game{Steps: c.steps})
			require.Empty(t, r.fault, r.story())
			require.Equal(t, c.stamps, r.stamps, r.story())
		})
	}
}
