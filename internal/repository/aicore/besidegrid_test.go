package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestDevModeWarnsOfAnObjectBesideItsGrid(t *testing.T) {
	for _, how := range []string{"create", "move", "walk"} {
		t.Run(how, func(t *testing.T) {
			x, meadow, crab := newCrab(t, inDevMode)
			x.do(func(context.Context) error { return crab.Move(zoneOf(meadow, openSea)) })
			require.Empty(t, x.advice, "a game may use the zones that are no cells")

			x.do(func(context.Context) error {
				switch how {
				case "create":
					return x.a.Create(do.New[CrabAI](), Place{At: zoneOf(meadow, 0)})
				case "move":
					return crab.Move(zoneOf(meadow, 0))
				}
				return x.a.Walk(&crab.Object)
			})
			require.Len(t, x.advice, 1)
			require.Contains(t, x.advice[0], "a Crab is beside its grid")
		})
	}
}
