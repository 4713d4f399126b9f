package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Nobody sees what is below nothing. Its parent may still come, so it is made all the same. In dev mode every such parent is an
// error, else the first object of a class is enough for a warning.
func TestCreateBelowNothing(t *testing.T) {
	for _, dev := range []bool{true, false} {
		x := newAITest(t, func(c *repository.Config) { c.Dev = dev })
		below := func(parent do.ID) []wire.Message {
			a := &coretest.AvatarAI{World: x.World}
			a.Name = "Flippy"
			require.NoError(t, x.a.Create(a, Place{At: do.Location{Parent: parent, Zone: 1}}))
			c := x.one().(*wire.Create)
			x.step(&wire.Done{Context: c.Context, DO: c.DO, Version: do.Version{Inc: 1, N: 1}})
			return x.sent()
		}
		ask := body[*wire.GetActivated](x, below(do.WellKnown(99)))
		x.step(&wire.Activated{Context: ask.Context, DO: ask.DO})
		require.Len(t, x.Errs, 1)
		require.ErrorIs(t, x.Errs[0], ErrNoParent)
		require.ErrorIs(t, x.Errs[0], do.ErrOverlooked)
		if again := below(do.WellKnown(98)); dev {
			body[*wire.GetActivated](x, again)
		} else {
			require.Empty(t, again)
		}
	}
}
