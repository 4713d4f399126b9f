package clientagent

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T) func(scenario.Command) (string, error) {
		s := newStage(t)
		t.Cleanup(func() {
			if s.agent != nil {
				require.Zero(t, s.agent.Stats().Panics, s.agent.Stats().LastPanic)
			}
		})
		return s.run
	})
}

// rule 98: For every reason that is the fault of the client, the link or the agent, there is a scenario in which a
// session ends with it. A client that does not read (346) does not get the reason, so slow.txt counts the sessions.
func TestRule98EveryReasonHasItsScenario(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	var all strings.Builder
	for _, path := range files {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		all.Write(text)
	}
	for _, r := range wire.Reasons() {
		switch {
		case r.Reason == wire.ReasonSlow || r.Reason == wire.ReasonInternal || r.Fault == wire.FaultNobody:
		case r.Reason == wire.ReasonOrigin: // by the link, before there is a session: internal/transport
		case r.Reason == wire.ReasonInterestDenied || r.Reason == wire.ReasonForbiddenMove: // only of older daemons
		default:
			require.Contains(t, all.String(), fmt.Sprintf("closed: %d\n", r.Reason), "no scenario ends with %s", r.Name)
		}
	}
}
