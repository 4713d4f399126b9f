package stateserver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

func TestLoanHasTheIntervalOfReportsOnlyForAnAIThatCanReadIt(t *testing.T) {
	schema, err := do.ParseSchema([]byte("dclass Crab { int32 X = 0 required broadcast; //! latest\n};"))
	require.NoError(t, err)
	id, x := do.NewID(1, 1, 2), fieldsOf(schema.Class("Crab").FieldByName("X"), "1")

	for _, c := range []struct {
		interval time.Duration
		paced    bool
		want     uint16
	}{{0, true, 100}, {time.Second / 2, true, 500}, {time.Hour, true, 1000}, {time.Second, false, 0}} {
		s := started(t, Config{
			Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema,
			ReportInterval: c.interval,
		})
		at := do.Location{Parent: do.NewID(1, 1, 1), Zone: 1}
		step(t, s, &wire.Create{DO: at.Parent, Fields: fields.EmptyMap()})
		step(t, s, &wire.Create{DO: id, AI: ticker, Location: at, Fields: x})

		var out wire.Outbox
		ask := &wire.SetEach{Sets: []wire.Set{{Context: 1, DO: id, Fields: x, Borrow: 1, Paced: c.paced}}}
		require.NoError(t, s.Step(wire.Message{From: ticker, Body: ask}, &out))

		done := bodiesOf[*wire.DoneEach](out.Messages)[0].Sets[0]
		require.True(t, done.Lent)
		require.Equal(t, c.want, done.ReportEvery, "%+v", c)
	}
}
