package rollout

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestATighterLimitWarnsOfTheNextConversion(t *testing.T) {
	loose, err := do.ParseSchema([]byte("dclass Hero { int32 Gold required db; int32 HP required; };"))
	require.NoError(t, err)
	tight, err := do.ParseSchema([]byte("dclass Hero { int32(0-9) Gold required db; int32(0-9) HP required; };"))
	require.NoError(t, err)
	a, err := Advise(loose, tight)
	require.NoError(t, err)
	require.Equal(t, Nothing, a.Need)
	require.Len(t, a.Notes, 1)
	require.Contains(t, a.Notes[0], "Hero.Gold has a tighter limit")
	a, err = Advise(tight, loose)
	require.NoError(t, err)
	require.Empty(t, a.Notes)
}
