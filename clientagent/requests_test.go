package clientagent

import (
	"testing"

	"github.com/stretchr/testify/require"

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
