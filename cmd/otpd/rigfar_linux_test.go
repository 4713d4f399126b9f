package main

import (
	"testing"
	"time"

	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/tier"
)

// farFromDatabase is the links of some daemons to the database, with any delay.
func farFromDatabase(daemons ...int) rigLink {
	return func(s *rig, f linktest.Fault) {
		for _, i := range daemons {
			s.daemons[i].database.Set(f)
		}
	}
}

// killedBesideFar kills the owner once its standby has been far from the database for long enough to say so.
func killedBesideFar(s *rig, f linktest.Fault) {
	if farFromDatabase(beta)(s, f); f.Delay > 0 {
		s.awaitStatus(`beta \S+ is \d+ ms away`, 1)
		s.daemons[alpha].kill()
	}
}

// The rows of TestFaults in which the database is far from some daemons.
func TestFaultsOfDistance(t *testing.T) {
	t.Parallel()
	const gives = `far from the database, and gives up`
	for _, c := range []struct {
		roundTrip time.Duration
		faultRow
	}{
		{300, faultRow{"owner", farFromDatabase(alpha), nil, gives, `(?sm)^alpha +\S+ +ready +agent, state, leader .*alpha \S+ is \d+ ms away`}},
		{450, faultRow{"owner and standby", farFromDatabase(alpha, beta), nil, gives, `(?m)^gamma .* database, leader`}},
		{300, faultRow{"standby, and the owner dies", killedBesideFar, []int{alpha}, `its standby here has taken over`, `shard 0: beta owns it`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			tier.Long(t)
			t.Parallel()
			c.run(t, linktest.Fault{Delay: c.roundTrip * time.Millisecond / 2})
		})
	}
}
