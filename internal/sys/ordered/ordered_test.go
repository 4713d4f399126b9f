package ordered

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSetAndWithoutBehaveLikeASlice(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var set Set[int]
	var list, want []int

	for step := range 20_000 {
		x := 1 + random.IntN(50)
		grows := step/500%2 == 0
		if adds := random.IntN(10) > 0 == grows; !adds {
			set.Remove(x)
			list = Without(list, x)
			want = slices.DeleteFunc(want, func(y int) bool { return y == x })
		} else if set.Add(x); !slices.Contains(want, x) {
			list, want = append(list, x), append(want, x)
		}

		require.True(t, slices.Equal(want, slices.Collect(set.All)), "step %d", step)
		require.True(t, slices.Equal(want, list), "step %d", step)
		require.Equal(t, len(want), set.Len())
		require.Equal(t, slices.Contains(want, x), set.Has(x))
		require.LessOrEqual(t, len(set.items), 2*len(want), "All goes through the gaps, too")
	}
}

func TestNilSetIsEmpty(t *testing.T) {
	var set *Set[int]
	require.Zero(t, set.Len())
	require.False(t, set.Has(1))
	require.Empty(t, slices.Collect(set.All))
}

func TestWithoutLeavesTheLaterItemsInPlace(t *testing.T) {
	list := []int{1, 2, 3, 4, 5, 6}
	rest := Without(list, 2)
	require.Equal(t, []int{1, 3, 4, 5, 6}, rest)
	require.Same(t, &list[5], &rest[4])
	require.Zero(t, list[0], "it would keep a pointer alive")
}
