package aicore

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// A handler takes values back and sets one of them again: all of it leaves as one, and what it did last counts (rule 63).
func TestWhatIsSetAfterItWasUnsetStays(t *testing.T) {
	for name, refused := range map[string]bool{"done": false, "refused": true} {
		t.Run(name, func(t *testing.T) {
			x := newAITest(t)
			a := x.made("Flippy", Place{})
			a.Mood, a.Title = "sad", "Sir"
			require.NoError(t, a.Save())
			x.step(&wire.Done{Context: x.one().(*wire.SetFields).Context, DO: a.ID(), Version: do.Version{Inc: 1, N: 2}})
			x.Say = func(_ context.Context, a *coretest.AvatarAI, _ string) error {
				require.NoError(t, a.Unset(&a.Mood))
				require.NoError(t, a.Unset(&a.Title))
				require.NoError(t, a.Save())
				a.Mood = "glad"
				return nil
			}
			x.from(do.Session(do.NewID(9, 9, 9)), &wire.Update{DO: a.ID(), Version: do.Version{Inc: 1, N: 3}, Fields: coretest.Values(t, x.class, "Say", "hi")})
			b := x.one().(*wire.Bundle)
			require.Len(t, b.Ops, 2)
			require.Equal(t, wire.OpUnset, b.Ops[0].Kind)
			require.Equal(t, []fields.Number{x.class.FieldByName("Mood").Number, x.class.FieldByName("Title").Number}, slices.Sorted(b.Ops[0].Fields.Numbers()))
			require.Equal(t, coretest.Values(t, x.class, "Mood", "glad"), b.Ops[1].Fields)
			if refused {
				x.step(&wire.Failed{Context: b.Context, DO: a.ID(), Code: wire.CodeValue})
				require.Equal(t, "sad", a.Mood, "as it was before")
				require.Equal(t, "Sir", a.Title)
				return
			}
			x.step(&wire.Done{Context: b.Context, DO: a.ID(), Version: do.Version{Inc: 1, N: 4}})
			require.Equal(t, "glad", a.Mood)
			require.False(t, a.IsSet(&a.Title))
			require.True(t, x.a.Quiet())
		})
	}
}
