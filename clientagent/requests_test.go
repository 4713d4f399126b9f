package clientagent

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// A client learns that the database failed, but not what its driver said.
func TestClientsAreNotToldTheErrorsOfTheDatabase(t *testing.T) {
	s := newStage(t)
	run := func(line string) string {
		commands, err := scenario.ParseCommands([]string{line}, 1)
		require.NoError(t, err)
		out, err := s.run(commands[0])
		require.NoError(t, err)
		return out
	}
	run("agent")
	run("join client1")
	session := s.agent.sessions.byID[s.clients["client1"].id]
	for code, shown := range map[wire.Code]bool{wire.CodeAway: false, wire.CodeDBError: false, wire.CodeUnique: true} {
		context := session.ask(request{kind: requestSet, client: 1})
		s.agent.requests.refused(session, &wire.Failed{Context: context, Code: code, Text: "details"})
		out := run("ping client1")
		require.Contains(t, out, code.Name())
		if shown {
			require.Contains(t, out, "details")
		} else {
			require.NotContains(t, out, "details")
		}
	}
}

func TestAFailedOpeningTellsNoErrorOfTheDatabase(t *testing.T) {
	for code, shown := range map[wire.Code]bool{wire.CodeAway: false, wire.CodeOverload: true} {
		s, ids := fanned(t, 1)
		context := opened(t, s, ids[0], 30)
		refusal := &wire.Failed{Context: context, Of: wire.TypeGetZonesObjects, Code: code, Text: "details"}

		var out wire.Outbox
		require.NoError(t, s.Step(wire.Message{To: []do.Channel{s.self}, Body: refusal}, &out))
		var told []byte
		s.Flush(func(o *Out) { told = append(told, o.Stream...) })
		require.Equal(t, shown, bytes.Contains(told, []byte("details")), code)
	}
}
