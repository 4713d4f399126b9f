package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

func TestABlockedPlayerIsNotHeard(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		faraway := w.join("cleo") // in the second district
		psst := Draft{To: anna.id(), Text: "psst"}
		call(bert, &bert.avatar.Say, "before")
		call(bert, &bert.profile.Whisper, psst)

		for range 2 {
			call(anna, &anna.profile.Block, bert.id())
		}
		call(bert, &bert.avatar.Say, "blocked")
		refused(bert, &bert.profile.Whisper, psst, "only to friends")
		refused(bert, &bert.profile.Befriend, anna.id(), "takes no requests")
		refused(bert, &bert.avatar.Visit, anna.id(), "only friends")
		refused(anna, &anna.profile.Befriend, bert.id(), "you have blocked")

		// This whisper was still on its way.
		w.Do(w.game.repo, func(context.Context) error {
			return ai.To[Profile](w.game.repo, anna.id()).Deliver.Send(Line{From: bert.profile.person(), Text: "late"})
		})
		w.Advance(time.Second)
		require.Empty(t, anna.profile.Inbox)

		call(anna, &anna.profile.Unblock, bert.id())
		call(bert, &bert.avatar.Say, "after")
		require.Equal(t, []string{"before", "after"}, anna.heard)
		require.Equal(t, []string{"before", "blocked", "after"}, bert.heard)
		require.Empty(t, faraway.heard)
	})
}

func TestAMutedPlayerCanOnlyReport(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		call(bert, &bert.profile.Found, "Wolves")
		w.Do(w.game.repo, func(ctx context.Context) error {
			return accounts.Mute(ctx, w.game.repo, bert.Session().Account, "flooding", time.Hour)
		})
		w.Advance(10 * time.Second)

		refused(bert, &bert.avatar.Say, "hello", "flooding")
		refused(bert, &bert.profile.Whisper, Draft{To: anna.id(), Text: "hello"}, "flooding")
		refused(bert, &bert.profile.Post, "hello", "flooding")
		refused(bert, &bert.profile.Found, "Hello", "flooding")
		call(bert, &bert.profile.Report, Complaint{anna.id(), "she started it"})
	})
}

func TestAReportWaitsUntilItIsClosed(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		bert.logout()
		complaint := Complaint{bert.id(), "rude"}
		call(anna, &anna.profile.Report, complaint)
		refused(anna, &anna.profile.Report, complaint, "wait a minute")
		w.crash()

		reports := func(state string) (rows []ai.Row[Report]) {
			w.Do(w.game.repo, func(ctx context.Context) (err error) {
				rows, err = ai.Query[Report](ctx, w.game.repo, "State", state, 0)
				return err
			})
			return rows
		}
		open := reports("open")
		require.Len(t, open, 1)
		require.Equal(t, bert.profile.Name, open[0].Object.Name)

		w.Do(w.game.repo, func(context.Context) error {
			return ai.To[Report](w.game.repo, open[0].ID).Close.Send(Verdict{Finding: "dismissed", Operator: "mod"})
		})
		w.Advance(time.Second)
		require.Empty(t, reports("open"))
		require.Len(t, reports("closed"), 1)
	})
}
