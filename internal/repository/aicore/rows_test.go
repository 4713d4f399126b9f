package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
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

// Before bus protocol 4, a daemon could not decode a DBTransact with rows.
func TestRowsInATransactionNeedANewDaemon(t *testing.T) {
	for protocol, sends := range map[uint64]bool{3: false, 4: true} {
		x := newAITest(t)
		purse := x.row(do.NewID(2, 1, 5), "Flippy", 10)
		x.sent()
		result := x.do(func(ctx context.Context) error {
			return x.a.Transact(ctx, func() error {
				purse.Gold++
				return x.a.RemoveRow(do.NewID(2, 1, 6), x.class, 1)
			}, []*do.Object{&purse.Object})
		})
		require.Empty(t, x.sent(), "no State has said what it understands")

		x.step(&wire.Shard{Protocol: protocol, Partitions: []do.Partition{0, 1, 2, 3}})
		if sends {
			require.Len(t, x.one().(*wire.DBTransact).Rows, 1)
			continue
		}
		require.ErrorIs(t, *result, repository.ErrTransaction)
		require.ErrorContains(t, *result, "upgrade it")
		require.EqualValues(t, 10, purse.Gold)
		require.Empty(t, x.sent())
	}
}

// Before bus protocol 6, a daemon could not decode an ensure, and would begin each row of an alarm with one version.
func TestAlarmsNeedANewDaemon(t *testing.T) {
	for name, op := range map[string]repository.Op{
		"Set":        {Kind: repository.OpInsert, Mode: repository.RowAnyway, Fields: fields.EmptyMap()},
		"SetIfUnset": {Kind: repository.OpInsert, Mode: repository.RowIfAbsent, Fields: fields.EmptyMap()},
		"Clear":      {Kind: repository.OpRemove, Mode: repository.RowAnyway},
	} {
		t.Run(name, func(t *testing.T) { needsProtocol6(t, op, false) })
		t.Run(name+" in Transact", func(t *testing.T) { needsProtocol6(t, op, true) })
	}
}

func needsProtocol6(t *testing.T, op repository.Op, transacts bool) {
	for protocol, sends := range map[uint64]bool{5: false, 6: true} {
		x := newAITest(t)
		purse := x.row(do.NewID(2, 1, 5), "Flippy", 10)
		x.sent()
		write := func() error { return x.a.WriteRow(do.NewID(2, 1, 6), x.class, op) }

		early := x.do(func(ctx context.Context) error {
			if transacts {
				return x.a.Transact(ctx, write, []*do.Object{&purse.Object})
			}
			return write()
		})
		require.Empty(t, x.sent(), "no State has said what it understands")

		x.step(&wire.Shard{Protocol: protocol, Partitions: []do.Partition{0, 1, 2, 3}})
		if sends {
			require.Len(t, x.sent(), 1)
			continue
		}

		late := x.do(func(context.Context) error { return write() })
		for _, result := range []*error{early, late} {
			require.ErrorContains(t, *result, "the daemon is too old for alarms: upgrade it to 0.7.0")
		}
		require.Empty(t, x.sent())
	}
}
