package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// daemons starts several daemons that share a world.
func daemons(t testing.TB, count int) (db string, all []*server) {
	t.Helper()
	db = testpg.URL(t)
	for range count {
		all = append(all, serveWith(t, db))
	}
	return db, all
}

// square starts several daemons, and the game by way of the first. It returns when the square stands.
func square(t *testing.T, count int) (db string, all []*server, game *process) {
	t.Helper()
	db, all = daemons(t, count)
	game = start(t, nil, hello(t), "ai", all[0].join)
	stand(all, all[count-1], "Flippy")
	return db, all, game
}

// serveWith starts a daemon of the cluster that has this database.
func serveWith(t testing.TB, db string) *server {
	t.Helper()
	return serve(t, t.TempDir(), clustered(db)...)
}

func clustered(db string, more ...string) []string {
	return append([]string{"--cluster", "--db=" + db, "--bus-token=secret", "--migrate=auto", "--partitions=8", "--shards=9"}, more...)
}

// balanced waits until no shard moves any more: each daemon has its share of the nine, and each shard has a standby.
func balanced(all ...*server) {
	all[0].t.Helper()
	all[0].until(func() bool {
		var has []int
		sum := 0
		for _, s := range all {
			n := int(s.metric("otpd_partitions"))
			has, sum = append(has, n), sum+n
		}
		return sum == 9 && slices.Max(has)-slices.Min(has) <= 1
	}, "each daemon has its share")
	protected(all...)
}

// stand waits until the square and its bell are there, wherever that is, and rings it by way of one of the daemons.
func stand(all []*server, by *server, player string) {
	by.t.Helper()
	by.until(func() bool {
		n := 0
		for _, s := range all {
			n += len(s.truth())
		}
		return n == 2
	}, "the square and its bell")
	start(by.t, nil, hello(by.t), "ring", by.pin, by.addr, player).says("rung ")
}

// When a daemon dies, the others take over what it had. Nothing is missing, and the game's process, which was connected with it, goes on.
func TestWorldOutlivesADaemon(t *testing.T) {
	t.Parallel()
	_, all, game := square(t, 3)
	for _, s := range all {
		s.until(func() bool { return s.metric("otpd_partitions") == 3 }, "it has its share")
	}
	for rung := 2; len(all) > 1; rung++ {
		protected(all...)
		all[0].kill()
		all = all[1:]
		ringsAt(all, rung)
		all[0].until(func() bool {
			return len(all) == 1 || all[0].metric("otpd_partitions") >= 4 && all[1].metric("otpd_partitions") >= 4
		}, "they are balanced")
	}
	require.NotContains(t, game.errs.String(), "rejoined the cluster", "it kept its place")
}

// Daemons come and go while the world stands: its objects move with all that they have in memory.
func TestDaemonsAreReplacedOneByOne(t *testing.T) {
	t.Parallel()
	db, all, game := square(t, 1)
	for rung := 2; rung < 5; rung++ {
		all = append(all, serveWith(t, db))
		for _, s := range all {
			s.until(func() bool { return s.metric("otpd_partitions") >= 4 }, "it has its share")
		}
		start(t, nil, hello(t), "ring", all[1].pin, all[1].addr, "Duke").says(fmt.Sprintf("rung %d times", rung))
		all[0].signal(syscall.SIGTERM).succeeds()
		require.NotContains(t, all[0].errs.String(), `"level":"ERROR"`)
		all = all[1:]
	}
	require.NotContains(t, game.errs.String(), "rejoined the cluster")
}

// A daemon joins while partitions move to another one that has just joined, and both end at the same time.
func TestDaemonsComeAndGoAtOnce(t *testing.T) {
	t.Parallel()
	db, all, _ := square(t, 1)
	for range 2 {
		all = append(all, launch(t, t.TempDir(), clustered(db)...))
	}
	for _, s := range all {
		s.ready().until(func() bool { return s.metric("otpd_partitions") == 3 }, "it has its share")
	}
	start(t, nil, hello(t), "ring", all[1].pin, all[2].addr, "Duke").says("rung 2 times")
	for _, s := range all[1:] {
		s.signal(syscall.SIGTERM)
	}
	for _, s := range all[1:] {
		s.succeeds()
	}
	start(t, nil, hello(t), "ring", all[0].pin, all[0].addr, "Duke").says("rung 3 times")
	for _, s := range all {
		require.NotContains(t, s.errs.String(), `"level":"ERROR"`)
	}
}

// Each daemon does what its roles say. The one in front can be the first: it waits for the others.
func TestRolesAreInSeparateDaemons(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	front := launch(t, t.TempDir(), clustered(db, "--roles=agent")...)
	front.says("waiting for a daemon with this role")
	back := launch(t, t.TempDir(), clustered(db, "--roles=state")...)
	all := []*server{back, front, launch(t, t.TempDir(), clustered(db, "--roles=database")...)}
	for _, s := range all {
		s.ready()
	}
	start(t, nil, hello(t), "ai", all[2].join)
	stand(all, front, "Flippy")
	require.Equal(t, []float64{9, 0, 0}, []float64{back.metric("otpd_partitions"), front.metric("otpd_partitions"), all[2].metric("otpd_partitions")})
	require.Empty(t, back.addr)
	for _, s := range all { // the last one has nobody left to write for
		s.signal(syscall.SIGTERM).succeeds()
	}
}

// Partitions move with all that they have in memory, although the database has lost what the next host would read there.
func TestPartitionsMoveWithoutSchema(t *testing.T) {
	t.Parallel()
	db, all, game := square(t, 1)
	all = append(all, serveWith(t, db))
	for _, s := range all {
		s.until(func() bool { return s.metric("otpd_partitions") >= 4 }, "it has its share")
	}
	conn, err := pgx.Connect(t.Context(), db)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	run := func(text string) {
		_, err := conn.Exec(t.Context(), text)
		require.NoError(t, err)
	}

	run("ALTER TABLE otpd_schema RENAME TO elsewhere")
	all[0].signal(syscall.SIGTERM).succeeds()
	run("ALTER TABLE elsewhere RENAME TO otpd_schema")
	start(t, nil, hello(t), "ring", all[1].pin, all[1].addr, "Duke").says("rung 2 times")
	require.NotContains(t, game.errs.String(), "rejoined the cluster")
}

// A daemon that does not reach the others says so at once, and not only when it gives up.
func TestDaemonNamesThoseItDoesNotReach(t *testing.T) {
	t.Parallel()
	db, _ := daemons(t, 1)
	conn, err := pgx.Connect(t.Context(), db)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), `INSERT INTO otpd_daemon (id, name, route, clients, seen, joined)
		VALUES (gen_random_uuid(), 'beta', '127.0.0.1:1', '', statement_timestamp() + interval '1 hour', true)`)
	require.NoError(t, err)
	launch(t, t.TempDir(), clustered(db)...).says("this daemon cannot reach beta at 127.0.0.1:1")
}

// A daemon cannot host what it is given, because it cannot record it. It stays where it was, with all that it has in memory, until the other one
// can.
func TestRefusedPartitionStays(t *testing.T) {
	t.Parallel()
	db, all, game := square(t, 1)
	record := t.TempDir()
	for p := range 9 {
		require.NoError(t, os.Mkdir(fmt.Sprintf("%s/stateserver-%d.otprec", record, p+1), 0o700))
	}
	all = append(all, serve(t, t.TempDir(), clustered(db, "--record="+record)...))
	all[0].says("cannot be the standby")
	ring := func() *process { return start(t, nil, hello(t), "ring", all[1].pin, all[1].addr, "Duke") }
	ring().says("rung 2 times")
	require.Zero(t, all[1].metric("otpd_partitions"))
	for p := range 9 {
		require.NoError(t, os.Remove(fmt.Sprintf("%s/stateserver-%d.otprec", record, p+1)))
	}
	all[1].until(func() bool { return all[1].metric("otpd_partitions") >= 4 }, "it has its share")
	ring().says("rung 3 times")
	require.NotContains(t, game.errs.String(), "rejoined the cluster")
}

// A daemon dies right after it begins to serve what it was given, while more is on the way to it. The one that gave it takes it over again.
func TestTakerDiesWithWhatItTook(t *testing.T) {
	t.Parallel()
	db, all, game := square(t, 1)
	for taken := 1; taken <= 4; taken++ {
		taker := launch(t, t.TempDir(), clustered(db)...)
		taker.until(func() bool {
			return strings.Count(taker.errs.String(), "took over partitions from another daemon") >= taken
		}, "it takes partitions")
		taker.kill()
		// Until the first daemon has heard of the move, it has all partitions, too.
		all[0].until(func() bool { return all[0].metric("otpd_nodes_dead_total") >= float64(taken) }, "the taker is dead")
		all[0].until(func() bool { return all[0].metric("otpd_partitions") == 9 }, "it has them again")
		stand(all, all[0], "Duke")
	}
	require.NotContains(t, game.errs.String(), "rejoined the cluster")
}
