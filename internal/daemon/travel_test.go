package daemon

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyACopyInDevModeRunsAtAnotherDate(t *testing.T) {
	original := t.TempDir()
	throwaway := filepath.Join(original, "copy")
	require.NoError(t, CopyForTravel(t.Context(), original, throwaway))

	require.NoError(t, checkTravel(Config{Dev: true, Data: throwaway}, time.Hour))
	require.NoError(t, checkTravel(Config{Data: original}, 0))
	for _, cfg := range []Config{
		{Dev: true, Data: original}, {Data: throwaway}, {Dev: true, Data: throwaway, DB: "postgres:///game"},
	} {
		require.ErrorContains(t, checkTravel(cfg, time.Hour), "only a copy")
	}
	require.ErrorContains(t, checkTravel(Config{Data: throwaway}, 0), "delete it")

	require.NoError(t, os.WriteFile(filepath.Join(original, productionFile), nil, 0o600))
	require.ErrorIs(t, CopyForTravel(t.Context(), original, throwaway+"2"), errProductionTravels)
}
