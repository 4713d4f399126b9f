package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A courier that went on would start deliveries for as long as the next process waits for the role.
func TestCourierStopsWhenItsProcessLeaves(t *testing.T) {
	for name, leave := range map[string]func(*State, int64){"its role": (*State).LeaveRole, "the bus": (*State).Away} {
		x := newAITest(t)
		x.a.role.ai, x.a.role.taken = x.a.Channel(), true
		require.True(t, x.a.Works(), name)

		leave(x.a, x.now)
		require.False(t, x.a.Works(), name)
	}
}
