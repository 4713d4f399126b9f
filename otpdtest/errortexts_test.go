package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/wire"
)

// These tests use the world of lastrequests_test.go, in which a deposit begins by reading a file that is missing.

const missingFile = "/srv/secret/prices.json"

func readMissingFile(context.Context, *savingGame) error {
	_, err := os.ReadFile(missingFile)
	return fmt.Errorf("the bank is closed: %w", err)
}

func TestAProcessCannotPassOnTheDetailsOfAnother(t *testing.T) {
	for format, want := range map[string]string{
		"deposit: %w": "the bank is closed: internal error",
		"deposit: %v": "deposit: refused by the game: the bank is closed: internal error",
	} {
		w := newSavings(t, true)
		var passedOn error
		w.before = func(ctx context.Context, g *savingGame) error {
			if g == w.bank {
				return readMissingFile(ctx, g)
			}

			_, passedOn = ai.Find[Moneybox](g.Repository, w.box).Deposit.Call(ctx, 1)
			return fmt.Errorf(format, passedOn)
		}

		_, err := Call(w.player, &client.Find[Saver](w.player, w.saver).Deposit, 1)
		refusal, _ := errors.AsType[*wire.Error](err)
		require.Equal(t, want, refusal.Text)
		require.NotContains(t, err.Error(), "secret")
		require.NotContains(t, passedOn.Error(), "secret")
	}
}

func TestAKickTellsThePlayerNoPath(t *testing.T) {
	w := newSavings(t, false)
	w.Do(w.town, func(ctx context.Context) error {
		why := readMissingFile(ctx, w.town)
		return w.town.Session(w.player.Session().Channel()).Eject(wire.ReasonKicked, why.Error())
	})

	eject, _ := errors.AsType[*client.EjectError](w.player.Err())
	require.Equal(t, "the bank is closed: internal error", eject.Text)
}
