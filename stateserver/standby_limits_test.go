package stateserver

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// newHeavy returns a log over objects of 256 KB each.
func newHeavy(t *testing.T, objects int) *logged {
	schema, err := do.ParseSchema([]byte("dclass Chunk { blob Blocks ram; int8 Light ram; };"))
	require.NoError(t, err)
	s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema, NoDatabase: true})
	require.NoError(t, err)
	l := &logged{Log: NewLog(s), now: 1}
	l.Start()
	blocks := fields.MapOf(fields.Pair{Number: schema.Class("Chunk").FieldByName("Blocks").Number, Value: fields.AppendBin(nil, make([]byte, 256<<10))})
	for i := range objects {
		l.ids = append(l.ids, do.NewID(1, 2, uint64(i)))
		require.NoError(t, l.Step(wire.Message{Body: &wire.Create{DO: l.ids[i], Fields: blocks}}))
	}
	return l
}

// A daemon is declared dead when too much is queued for it, so a fill must not be sent faster than it is acknowledged.
func TestFillIsBoundedInBytes(t *testing.T) {
	t.Parallel()
	l := newHeavy(t, 64)
	l.Attach(standbyName)
	l.silent = true
	for range 100 {
		l.now += heartbeat
		l.flush()
		require.Less(t, len(l.buf), 2*fillBytes)
	}
	require.Equal(t, 16, l.images)
	l.silent, l.now = false, l.now+heartbeat
	l.flush()
	require.Equal(t, 64, l.images)
}

func TestImagesCountTowardsAFullLog(t *testing.T) {
	t.Parallel()
	l := newHeavy(t, 1)
	l.attach()
	l.silent = true
	light := fieldsOf(l.state.schema.Class("Chunk").FieldByName("Light"), "1")
	for !l.Full() {
		require.Less(t, l.images, 300)
		require.NoError(t, l.Step(wire.Message{Body: &wire.SetFields{DO: l.ids[0], Fields: light}}))
		l.now += heartbeat
		l.flush()
	}
}

func TestSchemaChangesDuringAFill(t *testing.T) {
	t.Parallel()
	l := newHeavy(t, 16)
	r := NewLogReader(standbyName, Config{Partitions: []do.Partition{1}, NoDatabase: true})
	r.Listens()
	l.Attach(standbyName)
	exchange := func() {
		l.now += heartbeat
		records, _ := l.Ready(l.now)
		l.Advance()
		var acks wire.Outbox
		for i := range records {
			require.NoError(t, r.Step(records[i], &acks))
		}
		for i := range acks.Messages {
			l.Acknowledged(&acks.Messages[i])
		}
		l.BeginRound()
		l.Settle()
	}
	exchange()
	require.Len(t, r.State().objects, 4)

	text := []byte("dclass Chunk { blob Blocks ram; int8 Light ram; int8 Rain = 3 required; }; dclass Tree { int8 Age ram; };")
	require.NoError(t, l.Step(wire.Message{Body: &wire.SchemaRecord{Version: 2, Text: text}}))
	require.NoError(t, l.Step(wire.Message{Body: &wire.Create{DO: do.NewID(1, 3, 1), Class: 1, Fields: fields.EmptyMap()}}))
	for range 10 {
		exchange()
	}
	p, err := r.Promote(2)
	require.NoError(t, err)
	require.True(t, bytes.Equal(
		wire.AppendMessage(nil, &wire.Message{To: []do.Channel{director}, Body: &wire.Replica{Images: l.state.Images().All().Images}}),
		wire.AppendMessage(nil, &wire.Message{To: []do.Channel{director}, Body: &wire.Replica{Images: p.Log.State().Images().All().Images}}),
	))
}
