package stateserver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Wallet has a field in the ledger.
type Wallet struct {
	do.Object
	Gold  int64               `do:"required,db,ledger"`
	Spend do.Call[bool, bool] `do:"clsend"`
}

// An AI before bus protocol 4 names no cause, and the daemon ends before the database has the change.
func TestNoteOfAnOlderAIHasItsCallAndSurvivesInTheWorldFile(t *testing.T) {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Wallet{}))
	schema := registry.Schema()
	class := schema.Class("Wallet")

	var s *State
	var out wire.Outbox
	step := func(from do.Channel, body wire.Body) {
		require.NoError(t, s.Step(wire.Message{To: []do.Channel{s.self}, From: from, Body: body}, &out))
	}
	start := func(epoch uint32, world *wire.Replica) {
		var err error
		s, err = New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: epoch, Schema: schema})
		require.NoError(t, err)

		step(do.Channel{}, world)
		s.Start(&out)
		step(do.Channel{}, &wire.Tick{Unix: int64(epoch) * int64(time.Hour)})
	}
	last := func() wire.Body { return out.Messages[len(out.Messages)-1].Body }

	id, account := do.NewID(1, 1, 1), do.NewID(1, 1, 2)
	ai, session := do.AI(do.WellKnown(2)), do.Session(do.WellKnown(3))
	gold := fields.MapOf(fields.Pair{Number: class.FieldByName("Gold").Number, Value: fields.AppendInt(nil, 7)})

	start(1, new(wire.Replica))
	step(ai, &wire.Activate{DO: id, Class: wire.AnyClass, AI: ai})
	step(database, &wire.DBObject{Context: last().Facts().Context, DO: id, Class: class.Number(), Row: 1})
	step(session, &wire.Call{
		Context: 5, Caller: session, Account: account, DO: id,
		Field: class.FieldByName("Spend").Number, Args: fields.AppendBool(nil, true),
	})
	step(ai, &wire.Bundle{DO: id, Ops: []wire.Op{
		{Kind: wire.OpSet, DO: id, Fields: gold},
		{Kind: wire.OpReply, DO: id, Caller: session, Reply: wire.CallReply{Context: 5}},
	}})

	var remains Remains
	remains.Add(s.Images().All())
	world, err := remains.Asleep(schema, false)
	require.NoError(t, err)
	start(2, world)

	batch := last().(*wire.DBWriteAll)
	require.Len(t, batch.Notes, 1)
	require.Equal(t, wire.Note{
		DO: id, Kind: wire.NoteSet, Time: int64(time.Hour), Tx: batch.Notes[0].Tx, With: []do.ID{id}, Fields: gold,
		By: wire.Cause{Handler: "Wallet.Spend", Caller: session, Account: account}, Again: true,
	}, batch.Notes[0])

	require.Positive(t, s.rows.noteBytes)
	step(database, &wire.DBWritten{Context: batch.Context, Rows: []uint64{2}})
	require.Zero(t, s.rows.noteBytes)
}
