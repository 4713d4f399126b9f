package manual

import (
	"context"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// The excerpts of tending.md.

var _ = func(ctx context.Context, repo *ai.Repository, land do.ID, show func([]do.Zone, error)) {
	pruned, err := repo.PruneZones(ctx, land)
	show(pruned, err)

	reset, err := repo.ResetZones(ctx, land, 5100, 5101)
	show(reset, err)
}
