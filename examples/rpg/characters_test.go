package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADeletedHeroFreesItsSlot(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna := w.login("anna", "")
		first := call(anna, &anna.realm.Create, "Aria")
		call(anna, &anna.realm.Create, "Brea")

		repo := w.game.repo
		require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) error {
			return repo.DeleteDisk(ctx, first)
		}))
		call(anna, &anna.realm.Create, "Cleo")
	})
}
