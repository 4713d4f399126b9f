package crashes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTwoCrashesParkUntilAnotherBuild(t *testing.T) {
	first, second, third := Runner{"old", "1"}, Runner{"old", "2"}, Runner{"old", "3"}

	once := Record{}.Begin(first)
	require.False(t, once.Parks(second))
	require.Equal(t, once, once.Begin(first), "a process does not count its own attempt")
	require.True(t, once.Withdraw(first).IsZero())
	require.Equal(t, once, once.Withdraw(second))

	twice := once.Begin(second)
	require.False(t, twice.Parks(second))
	require.True(t, twice.Parks(third))
	require.False(t, twice.Withdraw(second).Parks(third))

	newer := Runner{"new", "4"}
	require.False(t, twice.Parks(newer))
	require.True(t, twice.Begin(newer).Parks(Runner{"new", "5"}))
	require.True(t, twice.Begin(newer).Parks(third), "two builds do not revive it in turns")
}

func TestRecordFitsBehindAnyError(t *testing.T) {
	var long Record
	for i := range 100 {
		long = long.Begin(Runner{"0a1b2c3d", fmt.Sprint(i)})
	}

	forged := Join("", long, 500)
	for _, r := range []Record{{}, long, long.Withdraw(Runner{Process: "99"})} {
		for _, text := range []string{"", "no gold", strings.Repeat("ä", 500), forged} {
			column := Join(text, r, 500)
			require.LessOrEqual(t, len(column), 500)

			read, got := Split(column)
			require.Equal(t, r, got)
			require.True(t, text == forged || strings.HasPrefix(text, read))
		}
	}
}
