package server_test

import (
	"go/build"
	"testing"

	"github.com/stretchr/testify/require"
)

// The machines of tests have time zones, so nothing else would notice that a game's program lacks them.
func TestGamesEmbedTheTimeZones(t *testing.T) {
	for _, dir := range []string{".", "../calendar"} {
		p, err := build.ImportDir(dir, 0)
		require.NoError(t, err)
		require.Contains(t, p.Imports, "time/tzdata", dir)
	}
}
