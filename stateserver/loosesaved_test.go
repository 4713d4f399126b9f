package stateserver

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

func TestStoredPositionSendsNoBagToTheStandby(t *testing.T) {
	schema, err := do.ParseSchema([]byte(`dclass Avatar {
		string Bag = "" required;
		int32 X = 0 required db broadcast /*3 save="1h" */; //! latest
	};`))
	require.NoError(t, err)
	s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema})
	require.NoError(t, err)

	id := do.NewID(1, 1, 1)
	l := &logged{Log: NewLog(s), now: 1, ids: []do.ID{id}}
	l.Start()
	require.NoError(t, l.Step(wire.Message{From: ticker, Body: &wire.Activate{DO: id, Class: wire.AnyClass}}))
	row := &wire.DBObject{Context: bodiesOf[*wire.DBGet](l.out.Messages)[0].Context, DO: id, Row: 1}
	row.Fields = fields.EmptyMap()
	require.NoError(t, l.Step(wire.Message{To: []do.Channel{s.self}, Body: row}))
	l.tick(t, "Bag", strconv.Quote(strings.Repeat("x", 2000)))
	l.flush()

	l.standby = NewLogReader(standbyName, Config{Partitions: []do.Partition{1}})
	for l.attach(); !l.standby.Complete(); l.flush() {
		l.now += heartbeat
		l.BeginRound()
		l.Settle()
	}

	for x := 1; x <= 5; x++ {
		l.tick(t, "X", strconv.Itoa(x))
		atOnce, _ := l.flush()
		require.Zero(t, atOnce, "a stored value waits for its record")
		require.Equal(t, x == 1, len(l.buf) > 2000, "the standby hears once that the row is behind")
		l.requireEqualStandby(t)
	}

	p, err := l.standby.Promote(2)
	require.NoError(t, err)
	p.Log.Start()
	require.NoError(t, p.Log.Step(wire.Message{Body: &wire.Tick{Unix: l.now + heartbeat}}))
	batches := bodiesOf[*wire.DBWriteAll](p.Log.out.Messages)
	require.Len(t, batches, 1)
	require.Equal(t, l.set("X", "5", false).Fields, batches[0].Writes[0].Fields)
}
