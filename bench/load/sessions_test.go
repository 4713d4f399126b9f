//go:build linux

package load

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/bench/world"
)

// scripted returns a run whose players are a shell script.
func scripted(workload world.Workload, script string) Config {
	return Config{
		Workload: workload, Protocol: QUIC, Players: 2, Port: 7, Clients: []string{"sh", "-c", script, "players"},
		Measuring: func() {},
	}
}

func TestALostSessionFailsAnIdleRun(t *testing.T) {
	cfg := scripted(world.Idle, `echo {}; echo "lost with $*" >&2`)
	cfg.For = time.Hour

	_, err := Idle(t.Context(), cfg)
	require.ErrorContains(t, err, "lost with --count 2 --port 7 --quic=true --idle=true")
}

func TestARunFailsUnlessThePlayersComeIn(t *testing.T) {
	_, err := Logins(t.Context(), scripted(world.Logins, `echo "1 of 2 came in" >&2`), nil)
	require.ErrorContains(t, err, "1 of 2 came in")
}

func TestAfterARestartTheSecondWaveCounts(t *testing.T) {
	cfg := scripted(world.Logins, `echo '{"Failures":1}'; echo '{"Failures":2,"Calls":[3000000]}'; exec sleep 3600`)

	x, err := Logins(t.Context(), cfg, func() (int, error) { return 0, nil })
	require.NoError(t, err)
	require.Equal(t, 2.0, x.Failures)
	require.Equal(t, 3.0, x.CallP99)
}

func TestTheTimeOfThePlayersIsTheGenerators(t *testing.T) {
	r := &run{Config: scripted(world.Idle, `echo "{\"Failures\":$$}"; exec sleep 3600`)}
	players, err := r.startClients(t.Context())
	require.NoError(t, err)
	defer players.stop()

	wave, err := players.await()
	require.NoError(t, err)
	require.Equal(t, wave.Failures, r.Beside, "the script has printed the id of its process")
}
