package messagedirector

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestEachReceiverGetsStepsInTheFormThatItKnows(t *testing.T) {
	d, session := newDirector(t), do.Session(do.WellKnown(5))
	agent, viewer, owner, sender := d.Join("agent"), d.Join("viewer"), d.Join("owner"), d.Join("sender")
	ReadSteps(agent)
	agent.Route([]wire.Message{subscribe(zone20)})
	viewer.Route([]wire.Message{subscribe(zone21)})
	owner.Route([]wire.Message{subscribe(session)})

	to := []do.Channel{zone20, session, zone21}
	steps := []wire.Step{
		{DO: do.WellKnown(1), Serial: 7, Owner: 1},
		{DO: do.WellKnown(2), Serial: 8, At: 2},
		{DO: do.WellKnown(3), Serial: 9, At: 3}, // there is no such recipient
	}
	sent := []wire.Message{
		{To: to, Body: &wire.Steps{Steps: steps}},
		{To: to, Body: &wire.Steps{Steps: steps, Stored: true}},
	}
	sender.Route(sent)

	require.Equal(t, sent, received(t, agent))
	require.Equal(t, []wire.Message{{To: to[2:], Body: &wire.Update{DO: do.WellKnown(2), Serial: 8, Latest: true}}},
		received(t, viewer))
	require.Equal(t, []wire.Message{{To: to[:2], Body: &wire.Update{DO: do.WellKnown(1), Serial: 7, Latest: true}}},
		received(t, owner))
}
