package server_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

type Smuggler struct {
	do.Object
	Hidden bool  `do:"required,hidden"`
	Cargo  int32 `do:"required,broadcast"`
}

// Each shard asks its director whether the agents have its withdrawal, and the transaction waits for all answers.
func TestWithdrawalsInSeveralShardsAreAnswered(t *testing.T) {
	t.Parallel()
	started := make(chan *ai.Repository, 1)
	game := server.Game{
		Name:    "smugglers",
		Classes: func(r *do.Registry) error { return r.Class(Smuggler{}) },
		Start:   func(repo *ai.Repository) error { started <- repo; return nil },
	}
	s, err := server.Start(t.Context(), game, freePorts(t.TempDir(), "--drain=0s", "--shards=4")...)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Stop()) }()

	repo := <-started
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()

	require.NoError(t, repo.DoWait(ctx, func(ctx context.Context) error {
		var all []*Smuggler
		for partition := range do.Partition(4) {
			all = append(all, new(Smuggler))
			if err := repo.CreateWait(ctx, all[partition], ai.Place{Partition: partition + 1}); err != nil {
				return err
			}
		}

		for _, x := range all {
			x.Cargo++
			x.Hidden = true
		}
		return repo.Commit(ctx)
	}))
}
