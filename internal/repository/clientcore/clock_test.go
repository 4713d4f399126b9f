package clientcore

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRoundTripLeavesOutTheTimeAtTheServer(t *testing.T) {
	var c Clock
	_, known := c.RoundTrip()
	require.False(t, known)
	c.Sample(100, 5020, 5025, 145)
	c.Sample(200, 5130, 5131, 261)
	trip, known := c.RoundTrip()
	require.True(t, known)
	require.EqualValues(t, 60, trip)
}
