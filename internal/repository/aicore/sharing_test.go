package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
)

// Satchel has each kind of value that an assignment does not copy.
type Satchel struct {
	do.Object
	Coins   map[string]int32   `do:"ram"`
	Slots   []int32            `do:"ram"`
	Pockets [1]satchelPocket   `do:"ram"`
	Pouches map[string][]int32 `do:"ram"`
}

type satchelPocket struct {
	Items []int32
	Cache []int32 `do:"-"`
}

func TestCreateCopiesWhatIsPartOfAValue(t *testing.T) {
	x := newAITest(t, func(c *Config) { require.NoError(t, c.Registry.Class(Satchel{})) })
	kit, s := []int32{1}, do.New[Satchel]()
	s.Slots, s.Pockets[0] = kit, satchelPocket{Items: kit, Cache: kit}
	s.Pouches["left"], s.Pouches["right"] = kit, kit
	require.NoError(t, x.a.Create(s, Place{At: coretest.StreetAt}))

	for _, slice := range [][]int32{s.Slots, s.Pockets[0].Items, s.Pouches["left"], s.Pouches["right"]} {
		require.Equal(t, []int32{1}, slice)
		slice[0]++
	}
	require.Same(t, &kit[0], &s.Pockets[0].Cache[0])
}
