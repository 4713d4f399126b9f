package clientagent

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// sessionCommand plays the finer steps of connections, orders and moves. ok is false if it is no such command.
//
//	together, and below it commands of one client    their frames arrive in one piece
//	rawset client1 avatar1 HEX                       a set with these bytes for its fields
//	stuck client1 / unstuck client1                  its output is printed, but does not count as written
//	unwritten client1 10                             so many bytes of it are left
//	deny client1 avatar1 [serial=2] [HP=1]           its State refuses a set without a context, or a latest value
//	tellstates                                       announce, but only the States hear it
//	choose agent2 / sendoff                          the two halves of give
//	trace SchemaGet OfferHeir                        prints these messages from now on
//	refusals                                         prints the errors of the first agent's Steps since the last time
func (s *stage) sessionCommand(cmd *scenario.Command) (ok bool, err error) {
	c := s.clients[cmd.Word(0)]
	switch cmd.Name {
	case "together":
		piece := &wire.SessionFrames{}
		s.piece = piece
		for i := 0; i < len(cmd.Sub) && err == nil; i++ {
			err = s.do(&cmd.Sub[i])
		}
		s.piece = nil
		s.give(piece)
	case "rawset":
		set := &wire.ClientSet{Ref: s.ref(c, cmd.Word(1))}
		set.Fields, err = parseHex(cmd.Word(2))
		s.give(&wire.SessionFrames{Session: c.id, Bytes: wire.AppendFrame(nil, set)})
	case "stuck", "unstuck":
		c.mute = cmd.Name == "stuck"
	case "unwritten":
		n, err := strconv.Atoi(cmd.Word(1))
		s.give(&wire.SessionDrained{Session: c.id, Pending: uint32(n)})
		return true, err
	case "tellstates":
		for version := range uint32(2) {
			s.net.Send(wire.Message{
				To: []do.Channel{do.Control(do.RoleStateServer)}, From: do.Control(do.RoleDatabase),
				Body: &wire.SchemaRecord{Version: 1 + version, Text: s.world.Schema.Text(), Partitions: 4},
			})
		}
	case "deny":
		b := &wire.Failed{Of: wire.TypeSetFields, DO: s.world.ID(cmd.Word(1)), Code: wire.CodeDenied, Text: "not now"}
		b.Fields = s.refusedValues(cmd)
		if text, latest := cmd.Get("serial"); latest {
			b.Context, b.Latest = latestContext, true
			_, err = fmt.Sscan(text, &b.Serial)
		}
		s.net.Send(wire.Message{To: []do.Channel{do.Session(c.session)}, From: do.ObjectChannel(b.DO), Body: b})
	case "choose":
		to := s.agents[cmd.Word(0)]
		s.give(&wire.MoveSessions{To: to.self, Addr: to.cfg.Address, Most: 10})
		for _, channel := range s.agent.Departing() {
			s.out.Line("departs: " + s.world.Printer.Channel(channel))
		}
	case "sendoff":
		s.give(&wire.SendSessions{})
		s.give(&wire.SendSessions{})
	case "trace":
		others := s.net.Print
		s.net.Print = func(m wire.Message) {
			if slices.Contains(cmd.Words(), m.Body.Type().String()) {
				s.out.Add(m)
			} else {
				others(m)
			}
		}
	case "refusals":
		agent := s.net.Member("agent")
		for _, err := range agent.Errors {
			s.out.Line(err.Error())
		}
		agent.Errors = nil
	default:
		return false, nil
	}
	return true, err
}

// refusedValues returns the current values that the command deny gives, or nil.
func (s *stage) refusedValues(cmd *scenario.Command) fields.Map {
	class, err := s.classOf(cmd.Word(1))
	require.NoError(s.t, err)
	values, err := s.world.Fields(class, cmd, "serial")
	require.NoError(s.t, err)

	if values.Len() == 0 {
		return nil
	}
	return values
}
