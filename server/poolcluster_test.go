package server_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/server"
)

func TestInstancesGoOnAsDaemonsStop(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	db := testpg.URL(t)
	var servers []*server.Server
	var keepers []*keeper
	for i := range 3 {
		k := new(keeper)
		started, done := context.WithTimeout(t.Context(), 3*time.Minute)
		game := k.dungeons()
		game.Restore = func(context.Context, *ai.Repository) error { done(); return nil }

		s, err := server.Start(t.Context(), game, freePorts(t.TempDir(), "--spread-roles", "--cluster", "--db", db,
			"--bus-token=a-token-of-this-test", "--migrate=auto", "--bus=127.0.0.1:0", fmt.Sprint("--node-name=d", i),
		)...)
		require.NoError(t, err)
		t.Cleanup(func() { _ = s.Stop() })

		<-started.Done()
		require.ErrorIs(t, started.Err(), context.Canceled)
		servers, keepers = append(servers, s), append(keepers, k)
	}

	last := keepers[2]
	for range 30 {
		require.NoError(t, last.repo.DoWait(t.Context(), func(ctx context.Context) error {
			_, err := last.newDungeon(ctx)
			return err
		}))
	}

	count := func() (dungeons, trolls int) {
		_ = last.repo.DoWait(t.Context(), func(context.Context) error {
			dungeons, trolls = len(ai.FindAll[Dungeon](last.repo)), len(ai.FindAll[Troll](last.repo))
			return nil
		})
		return dungeons, trolls
	}
	own, _ := count()
	require.Less(t, own, 30)

	require.NoError(t, servers[0].Stop())
	require.NoError(t, servers[1].Stop())
	require.Eventually(t, func() bool {
		dungeons, trolls := count()
		return dungeons == 30 && trolls == 60
	}, time.Minute, 20*time.Millisecond)
}
