package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func TestLoadRowsAsksAgainOnlyWhileTheDatabaseRoleMoves(t *testing.T) {
	x := newAITest(t)
	result := x.do(func(ctx context.Context) error {
		_, err := x.a.LoadRows(ctx, "load", []do.ID{coretest.PetID(1), coretest.PetID(2)})
		return err
	})
	failSecond := func(text string) {
		var asked []uint32
		for _, m := range x.sent() {
			if get, ok := m.Body.(*wire.DBGet); ok {
				asked = append(asked, get.Context)
			}
		}
		require.Len(t, asked, 2)
		x.step(&wire.DBObject{Context: asked[0]}, &wire.Failed{Context: asked[1], Code: wire.CodeAway, Text: text})
		x.tick(int64(databaseAgain))
	}

	failSecond(wire.NoDatabaseRole)
	require.ErrorIs(t, *result, coretest.ErrPending)
	failSecond("")
	require.ErrorIs(t, *result, wire.CodeAway, "an outage must not look like a missing row")
	require.Zero(t, x.a.rowLoads.loading)
}
