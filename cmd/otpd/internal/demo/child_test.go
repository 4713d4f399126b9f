package demo

import (
	"io"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// unknown is a signal that no process can be sent, as all but a kill are on Windows.
type unknown struct{}

func (unknown) Signal()        {}
func (unknown) String() string { return "unknown" }

func TestChildThatCannotBeAskedEnds(t *testing.T) {
	for _, ask := range []os.Signal{syscall.SIGTERM, unknown{}} {
		c, err := start("sh", io.Discard, nil, "-c", "trap 'exit 0' TERM; echo; while :; do sleep 0.01; done")
		require.NoError(t, err)
		require.NoError(t, c.Await(t.Context(), startTime, func() (bool, error) { return c.said.Load(), nil })) // it can be asked from now on
		require.NoError(t, c.end(ask), "%v", ask)
	}
}
