package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestManyRepliesGiveTheDatabaseNoRest(t *testing.T) {
	var rs rows
	for i := range uint64(fullBatch) {
		require.False(t, rs.urgent, "after %d replies", i)

		h := newHeldReply(do.Session(do.NewID(1, 1, i)), wire.CallReply{})
		rs.expedite(h, &rowWriter{group: new(group)})
	}
	require.True(t, rs.urgent)
}
