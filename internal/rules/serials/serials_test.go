package serials

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSerialsBeginAgain(t *testing.T) {
	require.True(t, Newer(1, 0))
	require.True(t, Newer(3, 65_530))
	require.False(t, Newer(65_530, 3))
	require.False(t, Newer(7, 7))

	require.Equal(t, uint16(100), Follow(100, 200))
	require.Equal(t, uint16(4_000), Follow(100, 4_000+behind))
	require.False(t, Newer(Follow(65_000, 30_000), 30_000), "an old value is not newer")
}
