package messagedirector

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

func TestEachReceiverGetsStepsInTheFormThatItKnows(t *testing.T) {
	d, session := newDirector(t), do.Session(do.WellKnown(5))
	agent, viewer, owner, sender := d.Join("agent"), d.Join("viewer"), d.Join("owner"), d.Join("sender")
	agent.ReadSteps()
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

func TestTickEndGoesToTheAgentsThatWatchItsLocations(t *testing.T) {
	d, bus := serve(t, time.Minute)
	state, agents := d.Join("state"), do.Control(do.RoleClientAgent)
	hosting(state)
	join := func(name string, channels ...do.Channel) *Participant {
		d, _ := connect(t, bus, name)
		p := d.Join(name)
		settled(t, p, channels...)
		return p
	}
	near, far, game := join("near", agents, zone21), join("far", agents), join("game", zone21)

	end := &wire.TickEnd{Locations: []do.Location{zone20.Location(), zone21.Location()}}
	state.Route([]wire.Message{{To: []do.Channel{agents}, Body: end}})
	require.NoError(t, state.Sync(t.Context()))

	require.Equal(t, &wire.TickEnd{Locations: end.Locations[1:]}, next(t, near, 1)[0].Body)
	require.Empty(t, received(t, far))
	require.Empty(t, received(t, game))
}

func TestAnotherNodeGetsItsPartOfTheSteps(t *testing.T) {
	d, bus := serve(t, time.Minute)
	sender := d.Join("sender")
	hosting(sender)
	there, _ := connect(t, bus, "agent")
	agent, session := there.Join("agent"), do.Session(do.WellKnown(5))
	agent.ReadSteps()
	settled(t, agent, zone21)

	to := []do.Channel{zone20, do.Session(do.WellKnown(4)), zone21, session}
	steps := []wire.Step{{Serial: 7, Owner: 1}, {Serial: 8, At: 2, Owner: 3}, {Serial: 9, At: 2}}
	for _, stored := range []bool{false, true} {
		sender.Route([]wire.Message{{To: to, Body: &wire.Steps{Steps: steps, Stored: stored}}})
		require.NoError(t, sender.Sync(t.Context()))

		own := []wire.Step{{Serial: 8, Owner: 1, Fields: fields.MapOf()}, {Serial: 9, Fields: fields.MapOf()}}
		part := &wire.Steps{Steps: own, Stored: stored}
		require.Equal(t, []wire.Message{{To: to[2:], Body: part}}, received(t, agent))
	}
}

func TestSlowStepsGoToTheAgentsThatWatchTheirLocations(t *testing.T) {
	d, bus := serve(t, time.Minute)
	game, agents := d.Join("game"), do.Control(do.RoleClientAgent)
	hosting(game)
	join := func(name string, channels ...do.Channel) *Participant {
		d, _ := connect(t, bus, name)
		p := d.Join(name)
		settled(t, p, channels...)
		return p
	}
	near, far := join("near", agents, zone21), join("far", agents)

	steps := []wire.SlowStep{{At: zone20.Location(), Period: 300}, {At: zone21.Location(), Period: 400}}
	game.Route([]wire.Message{{To: []do.Channel{agents}, Body: &wire.SlowSteps{Steps: steps}}})
	require.NoError(t, game.Sync(t.Context()))

	require.Equal(t, &wire.SlowSteps{Steps: steps[1:]}, next(t, near, 1)[0].Body)
	require.Empty(t, received(t, far))
}
