package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// The steps of docs/operations/cluster.md. The game's process is never restarted, players keep their pin, and the bell, which is only in
// memory, keeps its count.
func TestTokenIsChangedWithoutDowntime(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	with := func(data, tokens string) *server {
		return serve(t, data, clustered(db, "--shards=1", "--bus-token="+tokens)...)
	}
	all := []*server{with(t.TempDir(), "old"), with(t.TempDir(), "old")}
	pin := all[0].pin
	game := start(t, nil, hello(t), "ai", "file:"+filepath.Join(all[0].data, daemon.JoinFile))
	stand(all, all[1], "Flippy")
	rung := 1
	for _, tokens := range []string{"old,new", "new,old", "new"} {
		for i, s := range all {
			s.signal(syscall.SIGTERM).succeeds()
			require.NotContains(t, s.errs.String(), `"level":"ERROR"`)
			all[i] = with(s.data, tokens)
			rung++
			start(t, nil, hello(t), "ring", pin, all[i].addr, "Duke").says(fmt.Sprintf("rung %d times", rung))
		}
		if tokens == "new,old" {
			game.says("the join URL has a new token")
		}
	}
	require.NotContains(t, game.errs.String(), "rejoined the cluster", "it kept its place")

	stale := start(t, nil, hello(t), "ai", strings.Replace(all[0].join, "new@", "old@", 1))
	require.Equal(t, 1, stale.wait())
	require.Contains(t, stale.errs.String(), "the credential in the URL is refused")
	late := launch(t, t.TempDir(), clustered(db, "--shards=1", "--bus-token=old")...)
	require.Equal(t, 2, late.wait())
	require.Contains(t, late.errs.String(), "the cluster on this database has a different token")
}

// A daemon that skips the first step cannot join, and does not lock the others out.
func TestTokenThatOthersDoNotKnowChangesNothing(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db, all := daemons(t, 1)
	hasty := launch(t, t.TempDir(), clustered(db, "--bus-token=new,secret")...)
	require.Equal(t, 1, hasty.wait())
	require.Contains(t, hasty.errs.String(), "its first token is new to this cluster")
	require.NoFileExists(t, filepath.Join(hasty.data, daemon.ReadyFile))
	require.Equal(t, all[0].pin, serveWith(t, db).pin)
}

func TestOnlyListedTokensAreAccepted(t *testing.T) {
	t.Parallel()
	s := serve(t, t.TempDir(), "--bus-token=one,two")
	for _, token := range []string{"three@", "on@", "", "otpd:two@"} {
		p := start(t, nil, hello(t), "ai", strings.Replace(s.join, "one@", token, 1))
		require.Equal(t, 1, p.wait(), token)
		require.Contains(t, p.errs.String(), "the credential in the URL is refused", token)
	}
	start(t, nil, hello(t), "ai", strings.Replace(s.join, "one@", "two@", 1))
	stand([]*server{s}, s, "Flippy")
}
