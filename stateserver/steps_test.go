package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// The AI repeats the steps behind a refused one at once, so they must not be applied whatever value they expect.
func TestStepIsRefusedWithTheOneThatItNames(t *testing.T) {
	l := newLoggedOf(t, "testdata/inputs.dc", 1)
	id, body := l.ids[0], l.set("Body", "{X:5 Input:1}", false).Fields
	steps := &wire.SetEach{Phase: wire.Phase{Part: 1}, Sets: []wire.Set{
		{Context: 1, DO: id, Fields: body},
		{Context: 2, DO: id, Fields: body, After: 1},
		{Context: 3, DO: id, Fields: body, After: 2, Had: 7},
		{Context: 4, DO: id, Fields: body, After: 3},
		{Context: 5, DO: id, Fields: body, After: 4},
	}}
	require.NoError(t, l.Step(wire.Message{From: ticker, Body: steps}))

	_, outputs := l.Ready(l.now)
	require.Len(t, bodiesOf[*wire.Update](outputs), 2)
	require.Len(t, bodiesOf[*wire.DoneEach](outputs)[0].Sets, 2)

	refusals := bodiesOf[*wire.Failed](outputs)
	require.Len(t, refusals, 3)
	require.Equal(t, wire.EarlierRefused, refusals[2].Text)
}
