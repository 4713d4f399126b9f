package client

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnotherServerIsDialedLikeTheFirst(t *testing.T) {
	require.Equal(t, "two:7198", beside([]string{"one:7198"}, "two:7198"))
	require.Equal(t, "https://two:443/game/", beside([]string{"wss://one/game"}, "two:443"))
	require.Equal(t, "https://two/b/", beside([]string{"https://one/a/"}, "https://two/b/"))
	require.Equal(t, "two:7198", beside([]string{"https://one/a/", "two:7198"}, "two:7198"))
}

func TestURLsThatCannotBeDialed(t *testing.T) {
	_, err := Dial(t.Context(), "ftp://127.0.0.1/", Config{})
	require.ErrorIs(t, err, ErrConfig)
	_, err = Dial(t.Context(), "https://127.0.0.1/", Config{Carrier: QUIC})
	require.ErrorContains(t, err, "QUIC needs host:port")
}
