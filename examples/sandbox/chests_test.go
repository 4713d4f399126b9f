package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyThoseAtAChestSeeWhatIsInIt(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		ann, bob := w.login("ann", ""), w.login("bob", "")
		bob.put(Spot{5, 0})
		ann.give(Goods{"wood": 4, "gems": 7})
		call(ann, &ann.me.Use, ann.build("chest", Spot{-1, 0}).ID())
		require.EqualValues(t, 7, ann.nearest("chest").Stock["gems"])
		require.Empty(t, bob.nearest("chest").Stock)

		ann.put(Spot{5, 0})
		bob.put(Spot{})
		require.Empty(t, ann.nearest("chest").Stock)
		require.EqualValues(t, 7, bob.nearest("chest").Stock["gems"])
	})
}
