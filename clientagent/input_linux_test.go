package clientagent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// rule 99: While a receiver of a session's messages is overloaded, the poller does not read that session, and goes on with the others.
func TestRule99PolledSessionWaitsForCredit(t *testing.T) {
	w := newWorld(t, nil)
	w.web = true
	held, other := w.join(), w.join()
	d, to := w.agent.cfg.Director, do.AI(do.WellKnown(77))
	busy := d.Join("busy")
	defer busy.Leave()
	busy.Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleDirector)}, Body: &wire.AddChannels{Channels: []do.Channel{to}}}})
	for much := (&wire.SessionFrames{Bytes: make([]byte, 1<<20)}); !d.Held(do.Session(held.session)); {
		w.ai.Route([]wire.Message{{To: []do.Channel{to}, From: do.Session(held.session), Body: much}})
	}
	ping := func(p *player) int64 {
		w.write(p.conn, &wire.ClientPing{T1: 1})
		return wait[*wire.ClientPong](p).T2
	}
	ping(held) // what was read is handled
	w.write(held.conn, &wire.ClientPing{T1: 2})
	first, last := ping(other), int64(0)
	for last <= first { // until the agent's clock has moved on
		last = ping(other)
	}
	var batch []wire.Message
	_, err := busy.Inbox().Take(&batch)
	require.NoError(t, err)
	busy.Inbox().Worked()
	require.GreaterOrEqual(t, wait[*wire.ClientPong](held).T2, last)
}
