package main

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

func TestStatusNamesWhatStalls(t *testing.T) {
	alpha, beta, game := do.WellKnown(1), do.WellKnown(2), do.WellKnown(3)
	s := daemon.Status{
		Daemons:  []daemon.DaemonStatus{{ID: alpha, Name: "alpha"}, {ID: beta, Name: "beta", Bus: "10.0.0.2:7199"}},
		Shards:   []daemon.ShardStatus{{Owner: alpha, Standby: beta, StandbyDelay: 8.25}},
		Stalling: []daemon.Stalling{{ID: beta, Name: "beta", Pauses: 15, Paused: 12}, {ID: game, Name: "tavern", Blocked: 42}},
	}
	var text strings.Builder
	require.NoError(t, commands.PrintStatus(&text, &s))
	require.Contains(t, text.String(), `beta is a slow standby: shard 0 has waited for it for 8.2 s of the last 30 s
AI processes: none has joined
beta 10.0.0.2:7199 stutters: its process has paused 15 times, for 12.0 s of the last 30 s
tavern is stuck: its game's loop has been blocked for 42 s, and its log says where
`)
}

// stutterUntil stops a process for 800 ms every 2 s, until a daemon's status and metrics have some lines.
func (p *process) stutterUntil(s *server, status, metric string) {
	p.t.Helper()
	s.until(func() bool {
		p.signal(syscall.SIGSTOP)
		time.Sleep(800 * time.Millisecond) // the fault
		p.signal(syscall.SIGCONT)
		time.Sleep(1200 * time.Millisecond) // between two faults, so that the process catches up
		return strings.Contains(s.statusText(), status)
	}, "the status says: %s", status)
	require.Regexp(p.t, "(?m)^"+metric+`,node="[^"]*"} [1-9]`, s.get("http://"+s.admin+"/metrics"))
}

func TestStutteringProcessesAreNamed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.URL(t)
	alpha := serve(t, t.TempDir(), clustered(db, "--shards=1", "--node-name=alpha")...)
	beta := serve(t, t.TempDir(), clustered(db, "--shards=1", "--node-name=beta")...)
	program, err := gameProgram(t.TempDir())
	require.NoError(t, err)
	game := start(t, nil, program, "--join="+beta.join, "--node-name=keep")
	game.says(`"ready"`)
	owner, _ := protected(alpha, beta)
	require.Same(t, alpha, owner)

	game.stutterUntil(alpha, "keep stutters", `otpd_node_paused_seconds{name="keep"`)
	require.Regexp(t, `"WARN","msg":"a process stutters.*"name":"keep"`, alpha.errs.String())
	alpha.stutterUntil(beta, "alpha "+alpha.bus()+" stutters", `otpd_node_paused_seconds{name="alpha"`)
	require.Regexp(t, `"WARN","msg":"a process stutters.*"name":"alpha"`, alpha.errs.String())
	beta.stutterUntil(alpha, "beta is a slow standby", `otpd_standby_delay_seconds{name="beta"`)
	require.Regexp(t, `"WARN","msg":"a slow standby.*"name":"beta"`, alpha.errs.String())
}
