package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyItsPartySeesARogue(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		rogue, mate, friend := w.join("Rogue"), w.join("Mate"), w.join("Friend")
		call(rogue, &rogue.me.Invite, mate.me.ID())
		call(rogue, &rogue.me.Befriend, friend.me.ID())

		call(rogue, &rogue.me.Sneak, true)
		rogue.hold(Stick{X: 1}, 300*time.Millisecond)
		require.Nil(t, friend.sees(rogue))
		require.Equal(t, rogue.me.Body.X, mate.sees(rogue).Body.X)

		before := mate.sees(rogue)
		call(rogue, &rogue.me.Descend, none{})
		require.Same(t, before, mate.sees(rogue), "it has not left the view on its way")
		require.True(t, before.Body.Inside)

		rogue.change(func(h *HeroAI) error { return h.teleport(h.Location(), 0, -4) })
		w.Advance(3 * time.Second)
		require.EqualValues(t, maxHP, rogue.me.HP, "slimes do not notice it")

		call(rogue, &rogue.me.GoHome, none{})
		call(mate, &mate.me.LeaveParty, none{})
		require.Nil(t, mate.sees(rogue))
		require.Nil(t, friend.sees(rogue))

		rogue.hold(Stick{Fire: true}, 100*time.Millisecond)
		require.NotNil(t, mate.sees(rogue))
		require.NotNil(t, friend.sees(rogue))
	})
}
