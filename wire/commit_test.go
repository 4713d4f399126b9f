package wire

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// A world file of ca94e5aa has these messages if its daemon ended during a commit. That release has encoded them.
func TestCommitMessagesOfReleasedWorldFiles(t *testing.T) {
	id := do.WellKnown(1)
	for encoded, want := range map[string]Body{
		"94cd13ba919302c4100000000000000000000000000000000100c09407c09400c41000000000000000000000000000000001c29090": &Prepare{Context: 7, Bundle: Bundle{DO: id}},
		"94cd13bc919302c4100000000000000000000000000000000100c09507c41000000000000000000000000000000001c30290":       &Decision{Context: 7, DO: id, Committed: true, Unused: 2},
		"94cd13bd919302c4100000000000000000000000000000000100c0950791c4100000000000000000000000000000000100a090":     &DecisionDone{Context: 7, DOs: []do.ID{id}},
	} {
		b, err := hex.DecodeString(encoded)
		require.NoError(t, err)
		m, err := DecodeMessage(b)
		require.NoError(t, err)
		require.Equal(t, want.String(), m.Body.String())
	}
}
