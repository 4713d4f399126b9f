package compat

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A world of a release is pruned by today's daemon, goes back to that release, is changed there, and is pruned again.
func TestAReleasedWorldIsPrunedSafely(t *testing.T) {
	t.Parallel()
	eachOf(t, releases[firstWithPlaces:firstWithPlaces+1], func(t *testing.T, r *release) {
		onEachDatabase(t, func(t *testing.T, args ...string) { prunesSafely(t, must(t, r.built), args) })
	})
}

func prunesSafely(t *testing.T, old side, args []string) {
	now, data := must(t, checkout), t.TempDir()
	w := &world{t: t}
	otpd := func(s side, words ...string) string {
		out, err := run(".", s.program("otpd"), append(words, "--data="+data)...)
		require.NoError(t, err)
		return string(out)
	}

	w.serveBy(data, old.program("places"), args...)
	before := w.survey(old)
	w.daemon.end()

	// Nothing tells whether the zones of the release are as they were generated.
	w.serveBy(data, now.program("places"), args...)
	w.settled(nearAwake)
	require.Contains(t, otpd(now, "zones", "list", "2000"), "2 zones with 4 things, 2 changed\n")
	require.Equal(t, "pruned 0 zones with 0 things; spared: 2 changed\n", otpd(now, "zones", "prune", "2000"))
	before.requireSame(t, w.survey(now))

	// After a reset, the far zone has a known history.
	require.Contains(t, otpd(now, "zones", "reset", "2000", "2"), "reset 1 zone with 2 things\n")
	w.survey(now)
	require.Contains(t, otpd(now, "zones", "prune", "2000"), "pruned 1 zone with 2 things")
	w.survey(now)
	renewed := w.survey(now)
	require.Contains(t, otpd(now, "zones", "prune", "2000", "--dry-run"), "would prune 1 zone with 2 things")
	require.Equal(t, 2, strings.Count(w.daemon.end(), "generated zone 2"))

	// The release takes today's mark for one of its own, and changes a crate without knowing about pruning.
	w.serveBy(data, old.program("places"), args...)
	renewed.requireSame(t, w.survey(old))
	crate := objectID.FindString(otpd(old, "object", "find", "--zone=2000/2"))
	otpd(old, "object", "set", crate, "Label=mine")
	require.NotContains(t, w.daemon.end(), "generated zone")

	w.serveBy(data, now.program("places"), args...)
	w.settled(nearAwake)
	require.Equal(t, "pruned 0 zones with 0 things; spared: 2 changed\n", otpd(now, "zones", "prune", "2000"))
	require.Contains(t, otpd(now, "object", "get", crate), `"mine"`)
	w.daemon.end()
}

var objectID = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
