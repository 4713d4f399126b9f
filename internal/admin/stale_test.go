package admin

import "testing"

func TestChangesOfWhatIsStale(t *testing.T) { play(t, "stale") }
