package main

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/uberdog/auth"
)

// The daemon that runs the game and keeps the board is killed right after it has confirmed a lap, so the last scores
// are still queued. Its heir has to apply each of them once.
func TestABoardOutlivesItsDaemon(t *testing.T) {
	t.Parallel()
	const rounds, lapsPerRound = 2, 30

	db := testpg.URL(t)
	active := startRacetrack(t, db)
	active.until(func() bool { return len(active.truth()) == 3 }, "the keep, its portal and the racetrack")
	r, track := visitRacetrack(t, active)

	var laps []string
	for range rounds {
		heir := startRacetrack(t, db)
		protected(active, heir)

		require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
			err := r.Sleep(ctx, 100*time.Millisecond) // until the agent has told the client of the heir
			for i := 0; err == nil && i < lapsPerRound; i++ {
				laps = append(laps, fmt.Sprint("lap ", len(laps)))
				lap := Lap{Board: "derby", Name: laps[len(laps)-1], Seconds: int64(len(laps)), Horse: true}
				_, err = track.Finish.Call(ctx, lap)
			}
			return err
		}))
		active.kill()
		active = heir

		var page boards.Page
		active.until(func() bool {
			err := r.DoWait(t.Context(), func(ctx context.Context) (err error) {
				page, err = track.Results.Call(ctx, "derby")
				return err
			})
			return err == nil
		}, "the heir answers")

		var listed []string
		for i, entry := range page.Entries {
			require.EqualValues(t, i+1, entry.Rank)
			listed = append(listed, entry.Name)
		}
		require.Equal(t, laps, listed)
		require.EqualValues(t, len(laps), page.Total)
	}
	quiet(active)
}

func startRacetrack(t *testing.T, db string) *server {
	data := t.TempDir()
	program, err := gameProgram(t.TempDir())
	require.NoError(t, err)

	args := clustered(db, "--shards=1", "--dev", "--interests=any", "--data="+data,
		"--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")
	return (&server{data: data, process: start(t, []string{"RACES=1"}, program, args...)}).ready()
}

func visitRacetrack(t *testing.T, at *server) (r *client.Repository, track *Racetrack) {
	registry := registered(t, Knight{}, Racetrack{})
	require.NoError(t, auth.Register(registry))
	r, err := client.Dial(t.Context(), at.addr, client.Config{
		Registry: registry, TLS: at.tls().TLS, Log: slog.New(slog.DiscardHandler), Timeout: patience,
	})
	require.NoError(t, err)
	drive(t, r.Run)

	require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
		if err := login(ctx, r, "Flippy"); err != nil {
			return err
		}
		interest, err := r.AddInterest(do.WellKnown(1), 1)
		if err != nil {
			return err
		}

		err = interest.Wait(ctx)
		track = client.Find[Racetrack](r, do.WellKnown(6))
		return err
	}))
	require.NotNil(t, track)
	return r, track
}
