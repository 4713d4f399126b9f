package stateserver

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// play runs the commands of a scenario, for tests that look at more than its output.
func (s *stage) play(script string) (output string) {
	s.t.Helper()
	commands, err := scenario.ParseCommands(strings.Split(strings.TrimSpace(strings.ReplaceAll(script, "\t", "")), "\n"), 1)
	require.NoError(s.t, err)
	for _, cmd := range commands {
		text, err := s.run(cmd)
		require.NoError(s.t, err, "line %d", cmd.Line)
		output += text
	}
	return output
}

// bodiesOf returns the bodies of one type among some messages.
func bodiesOf[T wire.Body](messages []wire.Message) (bodies []T) {
	for _, m := range messages {
		if b, ok := m.Body.(T); ok {
			bodies = append(bodies, b)
		}
	}
	return bodies
}

// firstShard is the configuration of a State of partition 1, with a database.
func firstShard(t testing.TB, classes string) Config {
	return Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: readSchema(t, "testdata/"+classes)}
}

// started returns a State that has taken in some images, and serves.
func started(t testing.TB, cfg Config, before ...*wire.Replica) *State {
	s, err := New(cfg)
	require.NoError(t, err)
	for _, r := range before {
		require.NoError(t, s.Step(wire.Message{Body: r}, new(wire.Outbox)))
	}
	s.Start(new(wire.Outbox))
	return s
}
