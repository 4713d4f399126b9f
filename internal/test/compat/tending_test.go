package compat

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// Release 0.4.0 kept no marks, so nothing tells whether its zones are as they were generated.
func TestZonesWithoutMarksAreNotPruned(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	for _, one := range []setup{onSQLite, onPostgres} {
		t.Run(string(one), func(t *testing.T) {
			t.Parallel()
			prunesSafely(t, placesScene.unpack(t, "0.4.0", one))
		})
	}
}

func prunesSafely(t *testing.T, u *upgrade) {
	u.serveBy(u.data, u.now.program("places"), u.args...)
	u.settled(nearAwake)
	require.Contains(t, u.otpd(u.now, "zones list 2000"), "2 zones with 4 things, 2 changed\n")
	require.Equal(t, "pruned 0 zones with 0 things; spared: 2 changed\n", u.otpd(u.now, "zones prune 2000"))
	u.shownLand().requireSame(t, u.survey(u.now))

	// After a reset, the far zone has a known history.
	require.Contains(t, u.otpd(u.now, "zones reset 2000 2"), "reset 1 zone with 2 things\n")
	u.survey(u.now)
	require.Contains(t, u.otpd(u.now, "zones prune 2000"), "pruned 1 zone with 2 things")
	u.survey(u.now)
	u.survey(u.now)
	require.Contains(t, u.otpd(u.now, "zones prune 2000 --dry-run"), "would prune 1 zone with 2 things")
	require.Equal(t, 2, strings.Count(u.daemon.end(), "generated zone 2"))
}
