package ai

import "github.com/otpd/otpd/internal/repository/scorekeeper"

// Scores, for otpd's own packages, returns this process's part in leaderboards. Games use package ai/boards.
func (r *Repository) Scores() *scorekeeper.Keeper { return r.core.Scores() }
