package stateserver

import (
	"fmt"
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

// The AI names no cause, and the daemon ends before the database has the change.
func TestNoteWithoutACauseHasItsCallAndSurvivesInTheWorldFile(t *testing.T) {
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

// Diary has a large field in the ledger.
type Diary struct {
	do.Object
	Text string `do:"required,db,ledger,max=60000"`
}

// diaries is a State whose database answers only as a test says.
type diaries struct {
	*testing.T
	state *State
	class *do.Class
	out   wire.Outbox
	now   time.Duration
	sets  int
}

var diarist = do.AI(do.WellKnown(2))

func diaryID(n int) do.ID { return do.NewID(1, 1, uint64(n+1)) }

func newDiaries(t *testing.T) *diaries {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Diary{}))
	schema := registry.Schema()

	s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema})
	require.NoError(t, err)

	d := &diaries{T: t, state: s, class: schema.Class("Diary")}
	s.Start(&d.out)
	d.wait(time.Hour)
	for n := range 2 {
		d.step(diarist, &wire.Activate{DO: diaryID(n), Class: wire.AnyClass, AI: diarist})
		get := d.last().Facts()
		d.step(database, &wire.DBObject{Context: get.Context, DO: diaryID(n), Class: d.class.Number(), Row: 1})
	}
	return d
}

func (d *diaries) step(from do.Channel, body wire.Body) {
	require.NoError(d, d.state.Step(wire.Message{To: []do.Channel{d.state.self}, From: from, Body: body}, &d.out))
}

func (d *diaries) last() wire.Body { return d.out.Messages[len(d.out.Messages)-1].Body }

func (d *diaries) wait(pause time.Duration) {
	d.now += pause
	d.step(do.Channel{}, &wire.Tick{Unix: int64(d.now)})
}

// write gives a diary several new texts of a size, and returns the notes that its row then has.
func (d *diaries) write(n, times, size int) []wire.Note {
	var set fields.Map
	for range times {
		d.sets++
		text := fields.AppendString(nil, fmt.Sprintf("%0*d", size, d.sets))
		set = fields.MapOf(fields.Pair{Number: d.class.FieldByName("Text").Number, Value: text})
		d.step(diarist, &wire.SetFields{DO: diaryID(n), Fields: set})
	}

	notes := d.state.rows.all[diaryID(n)].notes.list
	require.Equal(d, set, notes[len(notes)-1].Fields)
	return notes
}

// nextBatch waits for a batch, and returns its context and the member Again of its notes.
func (d *diaries) nextBatch() (context uint32, again []bool) {
	d.wait(time.Second)
	batch := d.last().(*wire.DBWriteAll)
	for _, note := range batch.Notes {
		again = append(again, note.Again)
	}
	return batch.Context, again
}

func TestNoteThatIsSentAgainSaysSo(t *testing.T) {
	d := newDiaries(t)
	d.write(0, 2, 1)
	context, again := d.nextBatch()
	require.Equal(t, []bool{false, false}, again)

	d.write(0, 1, 1)
	d.step(database, &wire.Failed{Context: context, Code: wire.CodeAway})
	context, again = d.nextBatch()
	require.Equal(t, []bool{true, true, false}, again)

	d.write(0, 1, 1)
	d.step(database, &wire.DBWritten{Context: context, Rows: []uint64{2}})
	_, again = d.nextBatch()
	require.Equal(t, []bool{false}, again)
}

func TestNotesMergeBeyondTheBytesOfARow(t *testing.T) {
	d := newDiaries(t)
	require.Len(t, d.write(0, 30, 50_000), 30, "the database is not late yet")
	d.write(1, 1, 50_000)

	d.wait(6 * time.Second)
	notes := d.write(1, 30, 50_000)
	require.Len(t, notes, 21, "these have 1 MiB")
	require.True(t, notes[20].Merged)
	require.False(t, notes[19].Merged)
}

func TestNotesMergeBeyondTheBytesOfAShard(t *testing.T) {
	d := newDiaries(t)
	d.write(0, 700, 50_000)
	require.InDelta(t, 32<<20, d.state.rows.noteBytes, 51_000)
	require.Len(t, d.write(1, 20, 1), 8, "a quiet row keeps some")

	context, _ := d.nextBatch()
	d.step(database, &wire.DBWritten{Context: context, Rows: []uint64{2, 2}})
	require.Zero(t, d.state.rows.noteBytes)
	require.Len(t, d.write(1, 20, 1), 20)
}
