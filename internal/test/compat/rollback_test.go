package compat

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

var inProduction = []string{"--dev=false", "--proxies=127.0.0.9", "--migrate=auto"}

// playsInProduction runs a daemon outside of dev mode while a player buys something.
func playsInProduction(t *testing.T, s side, data string, args []string, want string) {
	t.Helper()
	w := open(t, s, data, slices.Concat(inProduction, args))
	require.Contains(t, w.play(s, "flippy"), want)
	w.close()
}

// The last release neither records commits nor marks what it restores or copies.
func TestNoStartIsRefusedAfterARollback(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, args ...string) {
		old, now, data := must(t, released), must(t, checkout), t.TempDir()
		backup := filepath.Join(t.TempDir(), "backup")
		byRelease := func(words ...string) {
			dump, err := testpg.Program("pg_dump")
			require.NoError(t, err)
			_, err = runWith([]string{"PATH=" + filepath.Dir(dump)}, ".", old.program("otpd"), words...)
			require.NoError(t, err)
		}
		world := append([]string{"--data=" + data}, args...)

		playsInProduction(t, old, data, args, "has 17\n")
		playsInProduction(t, now, data, args, "has 13\n")
		playsInProduction(t, old, data, args, "has 9\n")
		byRelease(append([]string{"backup", backup}, world...)...)
		playsInProduction(t, now, data, args, "has 5\n")

		byRelease(append([]string{"restore", backup, "--yes"}, world...)...)
		playsInProduction(t, old, data, args, "has 5\n")
		w := open(t, now, data, slices.Concat(inProduction, args))
		w.play(now, "duke")
		w.close()

		moved := testpg.URL(t)
		byRelease("db", "copy", addressOf(data, args), moved)
		playsInProduction(t, now, data, []string{"--db=" + moved}, "has 1\n")
	})
}

func TestDataDirectoryOfTheReleaseRefusesAnEmptyDatabase(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	data := t.TempDir()
	playsInProduction(t, must(t, released), data, []string{"--db=" + testpg.URL(t)}, "has 17\n")

	empty := []string{"--db=" + testpg.URL(t)}
	said := refusal(t, must(t, checkout).program("otpd"), []string{"run"}, onLoopback(data), inProduction, empty)
	require.Contains(t, said, "is empty")
}
