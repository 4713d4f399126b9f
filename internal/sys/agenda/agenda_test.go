package agenda

import (
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

type event struct {
	Entry
	name int
}

// A List does what a slice does that is sorted each time.
func TestListIsSorted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var l List[*event]
		var twin, added []*event
		for name := range rapid.IntRange(0, 50).Draw(t, "steps") {
			switch n := len(twin); {
			case n > 0 && rapid.Bool().Draw(t, "remove"):
				i := rapid.IntRange(0, n-1).Draw(t, "which")
				x := twin[i]
				l.Remove(x)
				l.Remove(x)
				twin = slices.Delete(twin, i, i+1)
				added = slices.DeleteFunc(added, func(e *event) bool { return e == x })
			default:
				x := &event{name: name}
				l.Add(rapid.Int64Range(1, 9).Draw(t, "at"), x)
				twin, added = append(twin, x), append(added, x)
				slices.SortStableFunc(twin, func(a, b *event) int { return cmp.Compare(a.at, b.at) })
			}
			require.Equal(t, len(twin), l.Len())
			require.True(t, slices.Equal(added, l.All()))
			now := rapid.Int64Range(0, 9).Draw(t, "now")
			require.Equal(t, len(twin) > 0 && l.At(twin[0]) <= now, l.Due(now))
			if len(twin) > 0 {
				require.Same(t, twin[0], l.First())
			}
		}
	})
}
