package messagedirector

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProcessJoinsTheFirstDaemonOfItsURL(t *testing.T) {
	_, own := serve(t, DefaultLease)
	_, other := serve(t, DefaultLease)

	for range 12 {
		n, err := newLoggingDirector(t, "game").Connect(t.Context(), own.URL()+","+other.URL(), NodeConfig{})
		require.NoError(t, err)

		daemons, _ := n.Daemons()
		require.NoError(t, n.Close(t.Context()))
		require.Equal(t, own.ID(), daemons[1].ID)
	}
}
