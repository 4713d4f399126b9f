package compat

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/messagedirector/worldtime"
)

const (
	night = 8 * time.Hour
	year  = 365 * 24 * time.Hour

	jumpedAway = "the clock has jumped away"
	followed   = "the world's time follows the clock"
)

// Real processes get wall clocks that jump. The clock of the machine is not touched.
func TestClocksJump(t *testing.T) {
	tier.Integration(t)
	program := buildSundial(t)

	for name, test := range map[string]func(*testing.T, *machine){
		"slip":        slipIsNotFollowed,
		"laptop":      laptopPlaysOn,
		"bare start":  bareStartIsGuarded,
		"taken back":  gameEndsWhenTimeGoesBack,
		"wrong start": wrongStartIsRefused,
		"past boot":   bootInThePastIsForgotten,
		"new server":  restoredWorldChecksItsClock,
		"cluster":     clusterOutlivesOneClock,
		"lasting":     lastingJumpIsFollowed,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newMachine(t, program))
		})
	}
}

func slipIsNotFollowed(t *testing.T, m *machine) {
	m.bootDaemon()
	m.joinGame(m.program)
	ask, pin := m.visit(), m.pin

	for _, ahead := range []time.Duration{year, 0, -year, year} {
		m.setClock(ahead)
		require.Zero(t, must(t, ask))
		m.get("/readyz")
	}
	m.daemon.until("four lines", func() bool { return strings.Count(m.daemon.said(), "the clock has jumped") == 4 })
	require.Contains(t, m.get("/metrics"), "otpd_clock_jumps_total 4\n")
	require.Contains(t, m.get("/metrics"), "otpd_clock_ahead_seconds 3.153")

	m.game.end()
	m.joinGame(m.program)
	require.Zero(t, must(t, ask), "the game has restarted")

	m.close()
	m.bootDaemon()
	m.joinGame(m.program)
	require.Zero(t, must(t, m.visit()), "both have restarted")
	require.Equal(t, pin, m.pin)
}

func laptopPlaysOn(t *testing.T, m *machine) {
	m.bootDaemon("--dev")
	m.joinGame(m.program)
	ask := m.visit()
	require.Zero(t, must(t, ask))

	m.setClock(night)
	m.game.says(followed)
	<-time.After(time.Second) // for the agent's sweep, to which the player may seem to have been silent all night
	require.Equal(t, night, must(t, ask))
}

func bareStartIsGuarded(t *testing.T, m *machine) {
	m.boot(m.program, "--proxies=127.0.0.9", "--migrate=auto")
	m.daemon.end()
	m.boot(m.program)
	m.setClock(year)
	require.Zero(t, must(t, m.visit()))

	scratch := newMachine(t, m.program)
	scratch.boot(m.program)
	scratch.setClock(night)
	require.Equal(t, night, must(t, scratch.visit()))
}

func gameEndsWhenTimeGoesBack(t *testing.T, m *machine) {
	m.setClock(year)
	m.bootDaemon("--bus-token=secret") // so the game reconnects as the node that it was
	m.joinGame(m.program)
	m.setClock(0)
	m.daemon.says(jumpedAway)

	m.daemon.end()
	m.bootDaemon("--bus-token=secret")
	m.daemon.says("the clock is behind the time of the last run")
	m.game.says(worldtime.ErrAhead.Error())
	require.Error(t, m.game.Wait())

	m.joinGame(m.program)
	require.Zero(t, must(t, m.visit()), "with a certificate that is valid today")
}

// PostgreSQL's clock is right, and the daemon's is not.
func wrongStartIsRefused(t *testing.T, m *machine) {
	args := clusterOn(testpg.URL(t))
	m.bootDaemon(args...)
	m.daemon.end()

	m.setClock(year)
	command := []string{"SUNDIAL_OFFSET=" + m.file, "SUNDIAL_DAEMON=1", m.program}
	said := refusal(t, "env", command, onLoopback(m.data), inProduction, args)
	require.Contains(t, said, "and PostgreSQL's clock says")

	m.setClock(0)
	other := newMachine(t, m.program)
	other.bootDaemon(args...)
	m.setClock(year)
	m.bootDaemon(args...) // it takes the time of the running cluster
}

func bootInThePastIsForgotten(_ *testing.T, m *machine) {
	for _, ahead := range []time.Duration{0, -year, -year, 0} {
		m.setClock(ahead)
		m.bootDaemon()
		m.daemon.end()
	}
}

func restoredWorldChecksItsClock(t *testing.T, m *machine) {
	m.bootDaemon()
	m.daemon.end()

	next := newMachine(t, m.program)
	restore := []string{"SUNDIAL_OFFSET=" + m.file, m.program, "restore", m.data, "--yes", "--data=" + next.data}
	_, err := run(".", "env", restore...)
	require.NoError(t, err)

	next.setClock(year)
	command := []string{"SUNDIAL_OFFSET=" + next.file, "SUNDIAL_DAEMON=1", m.program}
	require.Contains(t, refusal(t, "env", command, onLoopback(next.data), inProduction), "accept clock")
}

func clusterOutlivesOneClock(t *testing.T, first *machine) {
	args, second := clusterOn(testpg.URL(t)), newMachine(t, first.program)
	first.bootDaemon(args...)
	second.setClock(year)
	second.bootDaemon(args...)
	second.joinGame(first.program)
	require.Zero(t, must(t, first.visit()))
	require.Zero(t, must(t, second.visit()))

	first.daemon.end()
	second.daemon.says("this node keeps the registry")
	require.Zero(t, must(t, second.visit()), "the daemon with the wrong clock leads")
}

// In one cluster all clocks jump, and in another only that of the leader.
func lastingJumpIsFollowed(t *testing.T, m *machine) {
	tier.Long(t)
	var all []*machine
	for range 2 {
		args := clusterOn(testpg.URL(t))
		for range 2 {
			next := newMachine(t, m.program)
			next.bootDaemon(args...)
			all = append(all, next)
		}
		all[len(all)-1].joinGame(m.program)
	}

	askOutvoted, ask := all[0].visit(), all[2].visit()
	for _, i := range []int{0, 2, 3} {
		all[i].setClock(night)
	}
	for end := time.Now().Add(worldtime.Patience - time.Minute); time.Now().Before(end); <-time.After(time.Second) {
		require.Zero(t, must(t, ask))
		require.Zero(t, must(t, askOutvoted))
	}

	all[3].game.says(followed)
	all[3].daemon.says(followed)
	require.Equal(t, night, must(t, all[2].visit()))
	require.Equal(t, night, must(t, all[3].visit()))
	require.Zero(t, must(t, all[0].visit()))
	require.NotContains(t, all[2].daemon.said()+all[3].daemon.said(), `"ERROR"`)
}
