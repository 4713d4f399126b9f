package ai

// ScoreKeeper, for otpd's own packages, returns this process's part in leaderboards. Games use package ai/boards.
func (r *Repository) ScoreKeeper() any { return r.core.Scores() }
