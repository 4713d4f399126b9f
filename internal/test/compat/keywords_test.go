package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// buildWithKeyword builds what the next release would be if its only news were the keyword trial: the linker appends
// that to the table in fields/words.go, where a real keyword goes.
func buildWithKeyword(temp string) (side, error) {
	s := side{src: "../../..", bin: filepath.Join(temp, "keyword")}
	flags := fmt.Sprintf("%s -X '%s/fields.laterNames=%s trial'", quickLink, module, fields.KnownWords().Later())
	_, err := run(s.src, "go", "build", "-buildvcs=false", flags, "-o", s.bin+"/",
		"./cmd/otpd", "./internal/test/compat/places")
	return s, err
}

// needsTrial is in each refusal of a schema with that keyword.
const needsTrial = "needs an otpd that knows the keywords: trial"

// useKeyword makes package places a game with that keyword.
const useKeyword = "-next=keyword"

// eachWithoutKeyword runs a subtest for the programs of the last release, and one for today's.
func eachWithoutKeyword(t *testing.T, test func(t *testing.T, old, next side)) {
	tier.Integration(t)
	t.Parallel()
	t.Run("released", func(t *testing.T) {
		t.Parallel()
		test(t, must(t, released), must(t, withKeyword))
	})
	t.Run("today", func(t *testing.T) {
		t.Parallel()
		test(t, must(t, checkout), must(t, withKeyword))
	})
}

// However the schema comes to a daemon that does not know one of its keywords, that daemon does not serve it.
func TestNewKeywordReachesNoOldDaemon(t *testing.T) {
	eachWithoutKeyword(t, func(t *testing.T, old, next side) {
		onEachDatabase(t, func(t *testing.T, args ...string) { reachesNoOldDaemon(t, old, next, args) })
	})
}

func reachesNoOldDaemon(t *testing.T, old, next side, args []string) {
	refused := func(how, program string, args ...string) {
		t.Helper()
		require.Contains(t, refusal(t, program, args), needsTrial, how)
	}
	game, data := next.program("places"), t.TempDir()
	address := addressOf(data, args)
	db := "--db=" + address

	// The schema, in a file and in another database.
	text, err := run(".", game, useKeyword, "--print-schema")
	require.NoError(t, err)
	file, other := filepath.Join(t.TempDir(), "game.dc"), t.TempDir()
	require.NoError(t, os.WriteFile(file, text, 0o600))
	_, err = run(".", next.program("otpd"), "migrate", "up", "--data="+other, file)
	require.NoError(t, err)

	w := &world{t: t}
	w.serve(old, data, args)
	refused("the first offer", game, useKeyword, "--join="+w.join)
	w.game = start(t, old.program("places"), "--join="+w.join)
	w.game.says("the land stands\n")
	record := contents(t, address)["otpd_schema"]

	refused("the offer of a process that waits for the role", game, useKeyword, "--join="+w.join)
	refused("the game's migration beside the daemon", game, "migrate", "up", useKeyword, db)
	for _, schema := range []string{file, other} {
		refused("the new tool beside the daemon", next.program("otpd"), "migrate", "up", db, schema)
		refused("the old tool", old.program("otpd"), "migrate", "up", db, schema)
	}
	before := w.survey(old)
	w.daemon.end()

	daemon := append(append([]string{"run"}, onLoopback(data)...), args...)
	refused("a configured file", old.program("otpd"), append(daemon, "--schema="+file)...)
	refused("a replacement", old.program("otpd"), "migrate", "up", "--replace", db, file)
	require.Equal(t, record, contents(t, address)["otpd_schema"])

	// While no daemon runs, the schema can be stored. From then on the database needs the new one.
	_, err = run(".", game, "migrate", "up", useKeyword, db)
	require.NoError(t, err)
	refused("the stored schema", old.program("otpd"), daemon...)
	refused("the stored schema, for a tool", old.program("otpd"), "migrate", "up", db)

	w.serve(next, data, args)
	before.requireSame(t, w.survey(old))
	w.close()
}

// A daemon that knows the keyword takes it while it runs. Older AI programs and clients skip it, and play on.
func TestOldProgramsPlayBesideANewKeyword(t *testing.T) {
	eachWithoutKeyword(t, func(t *testing.T, old, next side) {
		play := func(t *testing.T, args ...string) {
			data, w := t.TempDir(), &world{t: t}
			w.serve(next, data, args)
			db := "--db=" + addressOf(data, args)
			_, err := run(".", next.program("places"), "migrate", "up", useKeyword, db)
			require.NoError(t, err)
			start(t, next.program("places"), useKeyword, "--join="+w.join).says("the land stands\n")

			w.game = start(t, old.program("game"), "ai", w.join)
			w.game.says("the world stands\n")
			require.Contains(t, w.play(old, "flippy"), "paid 3 has 17\n")
			w.close()
		}

		t.Run("SQLite", func(t *testing.T) { play(t) })
		t.Run("PostgreSQL", func(t *testing.T) { play(t, "--db="+testpg.URL(t)) })
	})
}

// An operator goes back to the old daemon, and to a database from before the keyword. The game does not follow.
func TestGameWithANewKeywordDoesNotRejoinAnOldDaemon(t *testing.T) {
	eachWithoutKeyword(t, func(t *testing.T, old, next side) {
		backup := "--db=" + testpg.URL(t)
		_, err := run(".", old.program("places"), "migrate", "up", backup)
		require.NoError(t, err)

		data, w := t.TempDir(), &world{t: t}
		w.serve(next, data, nil)
		game := startTalking(t, next.program("places"), useKeyword, "--join="+w.join)
		game.says("the land stands\n")
		w.daemon.end()

		w.serve(old, data, []string{backup})
		game.says(needsTrial)
		require.Error(t, game.Wait())
		require.Empty(t, w.objects())
	})
}

// The agent of a daemon would skip a keyword that the database role of another one has accepted.
func TestDaemonsWithOtherKeywordsShareNoCluster(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	now, next := must(t, checkout), must(t, withKeyword)
	for _, pair := range [][2]side{{now, next}, {next, now}} {
		url, w := testpg.URL(t), &world{t: t}
		w.serve(pair[0], t.TempDir(), clusterOn(url))
		said := refusal(t, pair[1].program("otpd"), []string{"run"}, onLoopback(t.TempDir()), clusterOn(url))
		require.Contains(t, said, "they are of different releases")

		_, err := run(".", next.program("places"), "migrate", "up", useKeyword, "--db="+url)
		if pair[0] == next {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, needsTrial)
		}
		w.daemon.end()
	}
}
