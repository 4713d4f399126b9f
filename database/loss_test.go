package database

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type lossCounter struct {
	*Memory
	losses int
}

func (b *lossCounter) NoteLoss(context.Context) error {
	b.losses++
	return nil
}

func TestOnlyALossThatIsNotRepairedIsRecorded(t *testing.T) {
	for age, want := range map[time.Duration]int{time.Second: 0, time.Hour: 1} {
		b := &lossCounter{Memory: withAvatar(t)}
		w := newWriter(t, b, 1)
		replica := b.Snapshot()
		require.NoError(t, w.set("red"))
		w.now += int64(age)
		require.NoError(t, w.set("blue"))

		b.Restore(replica)
		_ = w.set("green") // it fails after a loss
		require.Equal(t, want, b.losses, age)
	}
}

func TestALossBeforeTheStartOfTheRoleIsRecorded(t *testing.T) {
	for expected, want := range map[uint64]int{1: 0, 2: 0, 3: 1} {
		b := &lossCounter{Memory: withAvatar(t)}
		w := newWriter(t, b, 1)
		require.NoError(t, w.set("red"))

		set := Op{Kind: OpSet, ID: avatarID, Class: w.schema.Class("Avatar"), Expect: expected}
		_, err := w.Do(t.Context(), w.schema, []Op{{Kind: OpGroup, Parts: []Op{set}}})
		require.NoError(t, err)
		require.Equal(t, want, b.losses, "the row has version 2, and the State expects %d", expected)
	}
}
