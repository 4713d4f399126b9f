package compat

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// The level of this checkout, and that of testdata/next.patch.
const thisLevel, nextLevel = wire.NewestLevel, wire.NewestLevel + 1

// buildNextLevel builds this checkout with testdata/next.patch. The patched files stand in by an overlay.
func buildNextLevel(temp string) (side, error) {
	src, err := filepath.Abs("../../..")
	s := side{src: src, bin: filepath.Join(temp, "level")}
	if err != nil {
		return s, err
	}

	overlay, err := patchCopies(src, s.bin+".src")
	if err != nil {
		return s, fmt.Errorf("testdata/next.patch does not fit the checkout any more: %w", err)
	}
	_, err = run(src, "go", "build", "-buildvcs=false", quickLink, "-overlay", overlay, "-o", s.bin+"/",
		"./cmd/otpd", "./internal/test/compat/places", "./internal/test/compat/quarry")
	return s, err
}

// patchCopies copies the files that the patch changes, patches the copies, and returns the file of their overlay.
func patchCopies(src, copies string) (string, error) {
	patch := filepath.Join(src, "internal/test/compat/testdata/next.patch")
	text, err := os.ReadFile(patch)
	if err != nil {
		return "", err
	}

	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for _, m := range regexp.MustCompile(`(?m)^\+\+\+ b/(\S+)`).FindAllStringSubmatch(string(text), -1) {
		original, patched := filepath.Join(src, m[1]), filepath.Join(copies, m[1])
		overlay.Replace[original] = patched

		content, err := os.ReadFile(original)
		if err != nil {
			return "", err
		}
		if err := os.MkdirAll(filepath.Dir(patched), 0o700); err != nil {
			return "", err
		}
		if err := os.WriteFile(patched, content, 0o600); err != nil {
			return "", err
		}
	}

	// Inside another repository, git would skip the patch and succeed.
	alone := []string{"GIT_CEILING_DIRECTORIES=" + filepath.Dir(copies)}
	if _, err := runWith(alone, copies, "git", "apply", patch); err != nil {
		return "", err
	}

	list, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	return copies + ".json", os.WriteFile(copies+".json", list, 0o600)
}

func (w *world) status() (s daemon.Status) {
	w.t.Helper()
	require.NoError(w.t, json.Unmarshal([]byte(w.get("/status")), &s))
	return s
}

func (w *world) level() wire.Level {
	s := w.status()
	return s.Level()
}

// bothLevels returns a world that today's daemon runs. Its old side is today's, and now is the next release.
func bothLevels(t *testing.T, args []string) *upgrade {
	u := &upgrade{world: world{t: t}, old: must(t, checkout), now: must(t, withLevel), data: t.TempDir(), args: args}
	u.start(u.old)
	u.game = start(t, u.old.program("game"), "ai", u.join)
	u.game.says("the world stands\n")
	return u
}

// restart replaces the daemon, and checks that the objects in memory are the same.
func (u *upgrade) restart(s side) {
	u.t.Helper()
	want := u.objectsWithoutPlayers()
	u.daemon.end()
	u.start(s)
	u.daemon.until("all objects", func() bool { return len(u.objects()) >= len(want) })
	require.ElementsMatch(u.t, want, u.objects())
}

// objectsWithoutPlayers returns the objects as soon as those of the last player have left.
func (u *upgrade) objectsWithoutPlayers() (all []map[string]any) {
	u.t.Helper()
	isOwned := func(o map[string]any) bool { return strings.HasPrefix(fmt.Sprint(o["owner"]), "session") }
	u.daemon.until("the last player to leave", func() bool {
		all = u.objects()
		return !slices.ContainsFunc(all, isOwned)
	})
	return all
}

// finish runs otpd upgrade finish.
func (u *upgrade) finish(s side) (string, error) {
	out, err := run(".", s.program("otpd"), append([]string{"upgrade", "finish", "--data=" + u.data}, u.args...)...)
	return string(out), err
}

func (u *upgrade) refusedStart(s side) string {
	u.t.Helper()
	return refusal(u.t, s.program("otpd"), []string{"run"}, onLoopback(u.data), u.args)
}

func TestSingleDaemonGoesBackUntilTheUpgradeIsFinished(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, args ...string) {
		u := bothLevels(t, args)
		require.Contains(t, u.play(u.old, "flippy"), "paid 3 has 17\n")
		require.NotContains(t, u.otpd(u.old, "status"), "upgrade")
		said, err := u.finish(u.old)
		require.NoError(t, err)
		require.Contains(t, said, "nothing to finish")
		_, err = u.finish(u.now)
		require.ErrorContains(t, err, "may still be running the last release")

		require.NoError(t, os.Remove(filepath.Join(u.data, "admin.addr"))) // as if it had no admin port
		_, err = u.finish(u.now)
		require.ErrorContains(t, err, "waiting for the daemon that uses")

		u.restart(u.now)
		require.Contains(t, u.play(u.old, "flippy"), "paid 3 has 13\n")
		u.restart(u.old)
		u.restart(u.now)
		require.Equal(t, thisLevel, u.level())
		require.Contains(t, u.otpd(u.now, "status"), "run otpd upgrade finish")
		require.Contains(t, u.otpd(u.old, "status"), "with the new program")
		require.Contains(t, refusal(t, u.now.program("places"), []string{useKeyword, "--join=" + u.join}),
			"upgrade finish", "no game raises the level by joining")
		_, err = u.finish(u.old)
		require.ErrorContains(t, err, "this program is of an older release")

		stored := func(s side, command string, words ...string) string {
			all := slices.Concat([]string{command, "--data=" + u.data}, args, words)
			p := startTalking(t, s.program("otpd"), all...)
			_ = p.Wait() // a preview fails, too. What follows shows the effect
			return p.said()
		}
		before, after := filepath.Join(t.TempDir(), "before.backup"), filepath.Join(t.TempDir(), "after.backup")
		stored(u.now, "backup", before)

		said, err = u.finish(u.now)
		require.NoError(t, err)
		require.Contains(t, said, fmt.Sprint(" is now at level ", nextLevel))
		const rebuild = "before the next upgrade, rebuild these AI programs with this release: game"
		require.Contains(t, said, rebuild)
		require.Equal(t, []string{"upgrade: " + rebuild}, linesWith("upgrade", u.otpd(u.now, "status")))
		require.Contains(t, u.play(u.old, "flippy"), "paid 3 has 9\n")
		u.restart(u.now)

		places := start(t, u.now.program("places"), useKeyword, "--join="+u.join)
		places.says("the land stands\n")
		places.end()
		u.close()
		require.Contains(t, u.refusedStart(u.old), fmt.Sprintf("database has a newer format: %d", nextLevel))

		stored(u.now, "backup", after)
		require.Contains(t, stored(u.old, "restore", before, "--yes"), "use a newer otpd for the restore, too")
		stored(u.now, "restore", before, "--yes")
		require.Contains(t, stored(u.now, "restore", after), "it needs the newer release")
		u.start(u.old)
		require.Equal(t, thisLevel, u.level())
	})
}

func TestMigrationThatNeedsTheLevelRaisesIt(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, args ...string) {
		u := bothLevels(t, args)
		migrate := func(words ...string) (string, error) {
			p := startTalking(t, u.now.program("places"), append(words, "--db="+addressOf(u.data, args))...)
			err := p.Wait()
			return p.said(), err
		}

		said, err := migrate("migrate", "up", useKeyword)
		require.Error(t, err)
		require.Contains(t, said, "a daemon of an older release is running")

		u.restart(u.now)
		_, err = migrate("migrate", "up")
		require.NoError(t, err)
		said, err = migrate("migrate", "plan", useKeyword)
		require.NoError(t, err)
		require.Contains(t, said, "this migration finishes the upgrade of otpd")
		require.Equal(t, []string{fmt.Sprint(thisLevel)}, u.query("SELECT format FROM otpd_meta"))

		_, err = migrate("migrate", "up", useKeyword)
		require.NoError(t, err)
		u.daemon.until("the next level", func() bool { return u.level() == nextLevel })
		u.close()
	})
}

// The start of a whole server is refused, and the release before goes on with its world. Dev mode converts.
func TestNoStartRaisesTheLevel(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	u := bothLevels(t, nil)
	want := u.objectsWithoutPlayers()
	u.daemon.end()

	said := refusal(t, u.now.program("places"), []string{useKeyword, "--migrate=auto"}, onLoopback(u.data))
	require.Contains(t, said, "upgrade finish")
	u.start(u.old)
	u.daemon.until("all objects", func() bool { return len(u.objects()) >= len(want) })
	require.ElementsMatch(t, want, u.objects())
	u.close()

	u.serveBy(u.data, u.now.program("places"), useKeyword)
	u.daemon.until("the next level", func() bool { return u.level() == nextLevel })
}

// An operator puts the database back by hand, and leaves the saved world. No daemon takes it, or sets it aside.
func TestSavedWorldOfAHigherLevelRefusesTheStart(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	for name, c := range map[string]struct {
		stop syscall.Signal
		args []string
	}{
		"file":    {syscall.SIGTERM, nil},
		"journal": {syscall.SIGKILL, []string{"--world=always"}},
		"cluster": {syscall.SIGTERM, []string{"--cluster", "--bus-token=secret"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := []string{"--db=" + testpg.URL(t)}
			u := bothLevels(t, append(db, c.args...))
			u.restart(u.now)
			_, err := run(".", u.now.program("otpd"), "upgrade", "finish", "--data="+u.data, db[0])
			require.NoError(t, err)
			if c.stop == syscall.SIGKILL {
				u.daemon.until("a journal of the next level", func() bool {
					text, _ := os.ReadFile(filepath.Join(u.data, "world"))
					return strings.Contains(string(text), fmt.Sprint(`"Level":`, nextLevel))
				})
			}

			want := u.objects()
			require.NoError(t, u.daemon.Process.Signal(c.stop))
			require.Equal(t, c.stop == syscall.SIGKILL, u.daemon.Wait() != nil)
			u.query(fmt.Sprint("UPDATE otpd_meta SET format = ", thisLevel))
			for _, s := range []side{u.old, u.now} {
				require.Contains(t, u.refusedStart(s), "it was saved at a higher level")
			}
			check := append([]string{"config", "check"}, u.args...)
			require.Contains(t, refusal(t, u.old.program("otpd"), check, onLoopback(u.data)), "at a higher level")

			u.query(fmt.Sprint("UPDATE otpd_meta SET format = ", nextLevel))
			u.start(u.now)
			u.daemon.until("all objects", func() bool { return len(u.objects()) >= len(want) })
			require.ElementsMatch(t, want, u.objects())
		})
	}
}

func TestCopyKeepsTheLevel(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	u := bothLevels(t, nil)
	u.close()

	u.copyDatabase(testpg.URL(t))
	require.Equal(t, []string{fmt.Sprint(thisLevel)}, u.query("SELECT format FROM otpd_meta"))

	_, err := u.finish(u.now)
	require.NoError(t, err)
	back := t.TempDir()
	_, err = run(".", u.now.program("otpd"), "db", "copy", addressOf(u.data, u.args), back)
	require.NoError(t, err)
	u.data, u.args = back, nil
	require.Equal(t, []string{fmt.Sprint(nextLevel)}, u.query("SELECT format FROM otpd_meta"))
}

// A daemon of which the command knew nothing sees the new level, and leaves its world to the next release.
func TestDaemonThatIsLeftBehindStopsInOrder(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	u := bothLevels(t, []string{"--db=" + testpg.URL(t), "--cluster", "--bus-token=secret"})
	want := u.objects()

	u.query("CREATE TABLE otpd_trial (id uuid PRIMARY KEY)")
	u.query(fmt.Sprint("UPDATE otpd_meta SET format = ", nextLevel))
	require.Error(t, u.daemon.Wait())

	u.start(u.now)
	u.daemon.until("all objects", func() bool { return len(u.objects()) >= len(want) })
	require.ElementsMatch(t, want, u.objects())
}

func TestDamagedSavedWorldIsSetAside(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	u := bothLevels(t, []string{"--db=" + testpg.URL(t), "--cluster", "--bus-token=secret"})
	u.daemon.end()
	require.NoError(t, u.game.Process.Kill())
	u.query("UPDATE otpd_saved SET data = set_byte(data, 100, get_byte(data, 100) # 1)")
	saved := u.query("SELECT encode(data, 'hex') FROM otpd_saved")

	for range 2 {
		u.start(u.old)
		require.Empty(t, u.objects())
		aside, err := os.ReadFile(filepath.Join(u.data, "world.shard-0-1.old"))
		require.NoError(t, err)
		require.Equal(t, saved, []string{hex.EncodeToString(aside)})
		u.daemon.end()
	}
}

func TestOnlyARunningDaemonKnowsThatAnOlderOneIsDead(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	db := "--db=" + testpg.URL(t)
	u, older := bothLevels(t, []string{db, "--cluster", "--bus-token=secret"}), &world{t: t}
	u.restart(u.now)
	older.serve(u.old, t.TempDir(), append([]string{"--node-name=older"}, u.args...))

	require.NoError(t, older.daemon.Process.Kill())
	finish := func(data string) error {
		_, err := run(".", u.now.program("otpd"), "upgrade", "finish", "--data="+data, db)
		return err
	}
	elsewhere := t.TempDir()
	u.daemon.until("the silence of the older daemon", func() bool {
		err := finish(elsewhere)
		require.Error(t, err)
		return strings.Contains(err.Error(), "nothing is heard of older")
	})

	u.daemon.until("the end of the upgrade", func() bool { return finish(u.data) == nil })
	require.Equal(t, nextLevel, u.level())
}
