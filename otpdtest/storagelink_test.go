package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// commitGold starts a handler that gives the hero gold and commits. The result tells whether that has succeeded.
func (w *cellar) commitGold(t *testing.T, gold int64) *bool {
	done := new(bool)
	require.NoError(t, w.game.Do(func(ctx context.Context) error {
		hero := w.find(w.hero)
		hero.Gold += gold
		*done = hero.Commit(ctx) == nil

		return nil
	}))

	return done
}

func TestACommitWaitsForTheLinkToTheDatabase(t *testing.T) {
	t.Parallel()
	w := newCellar(t)

	w.SetDatabaseLink(Link{RoundTrip: 40 * time.Millisecond})
	done := w.commitGold(t, 1)
	w.Advance(39 * time.Millisecond)
	require.False(t, *done)
	w.Advance(time.Millisecond)
	require.True(t, *done)

	w.SetDatabaseLink(Link{Loss: 1})
	done = w.commitGold(t, 1)
	w.Advance(2 * time.Second)
	require.False(t, *done)

	w.SetDatabaseLink(Link{})
	w.Advance(20 * time.Millisecond)
	require.True(t, *done)
}

func TestACrashLosesWhatIsOnItsWayToTheDatabase(t *testing.T) {
	t.Parallel()

	for after, gold := range map[time.Duration]int64{10 * time.Millisecond: 100, 30 * time.Millisecond: 101} {
		w := newCellar(t)
		w.SetDatabaseLink(Link{RoundTrip: 40 * time.Millisecond})
		done := w.commitGold(t, 1)
		w.Advance(after)
		w.RestartDaemon()
		w.Advance(5 * time.Second)

		row, _ := w.stored(w.hero)
		require.Equal(t, gold, row.Gold, "after %s", after)
		require.False(t, *done)
	}
}
