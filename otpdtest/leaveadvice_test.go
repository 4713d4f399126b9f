package otpdtest

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

type FreeDrover struct{ do.Object }

func (*FreeDrover) OnBeforeLeave(do.Location) {}

type LedDrover struct {
	do.Object `do:"aimove"`
}

func (*LedDrover) OnBeforeLeave(do.Location) {}

func TestAIMoveIsAdvisedWhereAClientCanAvoidTheHook(t *testing.T) {
	t.Parallel()
	create := func(object any, owner do.Channel, release string) string {
		return failure(t, func(t testing.TB) {
			r := do.NewRegistry()
			require.NoError(t, errors.Join(r.Class(FreeDrover{}), r.Class(LedDrover{}), r.Class(Mule{})))
			New(t, r, FailOnAdviceOf(release)).AI("game", func(ctx context.Context, repo *ai.Repository) error {
				return repo.CreateWait(ctx, object, ai.Place{Owner: owner})
			})
		})
	}
	player := do.Channel{Kind: do.KindAccount, ID: do.NewID(1, 1, 1)}

	require.Contains(t, create(&FreeDrover{}, player, "0.7.0"), "aimove")
	require.Empty(t, create(&FreeDrover{}, do.Channel{}, "0.7.0"))
	require.Empty(t, create(&LedDrover{}, player, "0.7.0"))
	require.Empty(t, create(&Mule{}, player, "0.7.0"))
}

func TestAIMoveIsAdvisedWhenAnAvatarArrives(t *testing.T) {
	t.Parallel()
	w := newHaulage(t, withoutHooks, FailOnAdviceOf("0.7.0"))
	w.behave = (&leavers{carter: dropTen}).behave
	north := do.WellKnown(77)
	w.province(t, "north", north)

	w.Expect("give Carter the keyword aimove")
	require.NoError(t, w.travel(north))
}

func TestAIMoveIsAdvisedWhenAPlayerBecomesTheOwner(t *testing.T) {
	t.Parallel()
	r := do.NewRegistry()
	require.NoError(t, r.Class(FreeDrover{}))
	w := New(t, r)

	w.Expect("give FreeDrover the keyword aimove")
	w.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		drover := &FreeDrover{}
		if err := repo.CreateWait(ctx, drover, ai.Place{}); err != nil {
			return err
		}
		return repo.SetOwner(ctx, drover.ID(), do.Channel{Kind: do.KindAccount, ID: do.NewID(1, 1, 1)})
	})
}
