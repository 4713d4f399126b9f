package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// A daemon of the first bus protocol does not answer AskShard, and could not decode a bundle with rows or a DBSelect.
func TestRowsWithAnOlderDaemonSayToUpgrade(t *testing.T) {
	x := newAITest(t)
	purse := x.made("Purse", Place{Partition: 1})
	insert := func(context.Context) error {
		x.find(purse).Gold = 7
		row := do.New[coretest.AvatarAI]()
		row.Name = "Row"
		_, err := x.a.Insert(row)
		return err
	}
	count := func(ctx context.Context) error {
		return x.a.AwaitRows(ctx, "count", repository.Reading{Class: x.class, New: true})
	}
	for _, fn := range []func(context.Context) error{insert, count, insert} {
		result := x.do(fn)
		x.tick(4 * coretest.Second)
		require.ErrorIs(t, *result, coretest.ErrPending)
		x.tick(coretest.Second)
		require.ErrorIs(t, *result, wire.CodeNotReady)
		require.ErrorContains(t, *result, "upgrade the daemon")
		require.Zero(t, purse.Gold)
		require.Empty(t, x.sent())
	}

	x.do(insert) // the daemon was only slow
	x.step(&wire.Shard{Protocol: wire.BusProtocol, Partitions: []do.Partition{0, 1, 2, 3}})
	require.Len(t, x.one().(*wire.Bundle).Rows, 1)
}
