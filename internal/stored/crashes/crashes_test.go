package crashes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTwoCrashesParkUntilAnotherBuild(t *testing.T) {
	old := func(process string) Runner { return Runner{Build: "old", Process: process} }
	first, second, third := old("1"), old("2"), old("3")

	once := Record{}.Begin(first)
	require.False(t, once.Parks(second))
	require.Equal(t, once, once.Begin(first), "a process does not count its own attempt")
	require.True(t, once.Withdraw(first).IsZero())
	require.Equal(t, once, once.Withdraw(second))

	twice := once.Begin(second)
	require.False(t, twice.Parks(second))
	require.True(t, twice.Parks(third))
	require.False(t, twice.Withdraw(second).Parks(third))

	newer := Runner{Build: "new", Process: "4"}
	require.False(t, twice.Parks(newer))
	require.True(t, twice.Begin(newer).Parks(Runner{Build: "new", Process: "5"}))
	require.True(t, twice.Begin(newer).Parks(third), "two builds do not revive it in turns")
}

func TestRecordFitsBehindAnyError(t *testing.T) {
	var long Record
	for i := range 100 {
		long = long.Begin(Runner{Build: "0a1b2c3d", Process: fmt.Sprint(i)})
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

func TestSecondAttemptIsAtAnotherTimeAfterTheStart(t *testing.T) {
	early, late := Runner{Build: "b", Process: "1"}, Runner{Build: "b", Process: "2", Uptime: earlyTime}
	next := Runner{Build: "b", Process: "3", Uptime: time.Millisecond}

	require.Equal(t, 2*earlyTime-time.Millisecond, Record{}.Begin(early).Delay(next))
	require.Zero(t, Record{}.Begin(early).Delay(early))
	require.Zero(t, Record{}.Begin(late).Delay(next))
}
