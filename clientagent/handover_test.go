package clientagent

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

func TestHandoverScenarios(t *testing.T) {
	scenario.Run(t, "testdata/handover/*.txt", func(t *testing.T) func(scenario.Command) (string, error) {
		s := newStage(t)
		t.Cleanup(func() {
			for _, a := range s.agents {
				if !a.dead {
					require.Empty(t, a.handovers.recorders)
					require.Empty(t, a.handovers.gaps)
				}
			}
		})

		return func(cmd scenario.Command) (string, error) {
			if !s.handoverCommand(&cmd) {
				return s.run(cmd)
			}
			s.flush()
			if text := s.out.Take(); !cmd.Has("quietly") {
				return text, nil
			}
			return "", nil
		}
	})
}

// handoverCommand plays the shell's and the client's part of a handover. It returns false for other commands.
//
//	hosts ai1                the present agent's daemon runs that AI
//	invitable client1        its Hello had the bit for ClientInvite
//	visit client1 [wrong]    it shows agent1's ticket at the present agent
//	depart                   the present agent hands over the sessions whose clients have visited
//	ejectall                 the present agent ends its sessions as at a shutdown
//	readdress                the present agent has the address of agent1
//	synced                   all agents get the end of their waits, until they have none
//	syncedhere               only the present agent gets the end of the waits that it has now
func (s *stage) handoverCommand(cmd *scenario.Command) bool {
	switch cmd.Name {
	case "hosts":
		s.give(&wire.LocalAIs{AIs: []do.Channel{do.AI(s.world.ID(cmd.Word(0)))}})
	case "invitable":
		s.agent.sessions.byID[s.world.ID(cmd.Word(0))].reads |= wire.ReadsInvite
	case "visit":
		ticket := slices.Clone(s.agents["agent1"].sessions.byID[s.world.ID(cmd.Word(0))].trip.ticket)
		if cmd.Has("wrong") {
			ticket[len(ticket)-1]++
		}
		c := &testClient{name: "visitor", id: s.world.ID("visitor")}
		s.order = append(s.order, c)
		s.open(c, false)
		s.give(&wire.SessionFrames{Session: c.id, Bytes: wire.AppendFrame(nil, &wire.ClientVisit{Ticket: ticket})})
	case "depart":
		if order := s.agent.invitations.nextMove(); order != nil {
			s.give(order)
			s.give(&wire.SendSessions{})
			s.give(&wire.SendSessions{})
		}
	case "ejectall":
		eject := wire.Message{To: []do.Channel{do.AllClients()}, Body: &wire.Eject{Reason: wire.ReasonShutdown}}
		_ = s.agent.State.Step(eject, new(wire.Outbox)) // refused if there is no session
	case "readdress":
		s.agent.cfg.Address = s.agents["agent1"].cfg.Address
	case "synced":
		for range 3 {
			for _, name := range slices.Sorted(maps.Keys(s.agents)) {
				s.endWaits(s.agents[name].State)
			}
		}
	case "syncedhere":
		s.endWaits(s.agent.State)
	default:
		return false
	}
	return true
}

func (s *stage) endWaits(a *State) {
	synced := &wire.AgentSynced{Waits: uint32(len(a.handovers.waits))}
	s.net.Send(wire.Message{To: []do.Channel{a.self}, Body: synced})
}
