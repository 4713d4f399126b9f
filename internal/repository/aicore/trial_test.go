package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// An interest that opened earlier could bring an event that is also among the kept ones.
func TestWhatStartHasSentWaitsForTheKeptMessages(t *testing.T) {
	x, offer := startKeeper(t)
	x.a.ac.Trial = true
	x.step(&wire.SchemaRecord{Context: offer.Context, Version: 1, Text: offer.Text, Partitions: 1})
	take := body[*wire.TakeRole](x, x.sent())
	x.step(&wire.Done{Context: take.Context, Of: take.Type()})

	all := []do.Partition{0, 1}
	x.step(&wire.StateDone{Context: body[*wire.WakeAI](x, x.sent()).Context, Partitions: all})
	x.sent()

	x.a.AwaitStart()
	_, err := x.a.AddInterest(coretest.Street, 20)
	require.NoError(t, err)
	x.a.Begin()
	sent := x.sent()
	require.Len(t, sent, 1)

	x.step(&wire.StateDone{Context: body[*wire.BeginAI](x, sent).Context, Partitions: all})
	body[*wire.AddChannels](x, x.sent())
}
