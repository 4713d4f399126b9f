package action

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
)

// What docs/games/prediction.md says that a modified client can do.
func TestClientChoosesWhenItMakesItsSteps(t *testing.T) {
	t.Parallel()
	f := newField(t)
	p := f.join("cheater", clean(0))
	hero := ai.Find[Hero](f.game, p.me.ID())

	for range inputRate {
		require.NoError(t, p.Input(Stick{X: 1}))
	}
	f.Advance(300 * ms)
	require.Greater(t, hero.Body.Input, uint32(inputRate/2), "half a second's steps were saved up")
	f.Advance(230 * ms)
	require.EqualValues(t, inputRate, hero.Body.Input)

	f.Advance(time.Minute)
	require.EqualValues(t, inputRate, hero.Body.Input, "and without inputs no step passes")
}
