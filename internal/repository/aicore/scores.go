package aicore

import "github.com/otpd/otpd/internal/repository/scorekeeper"

// Scores returns the AI's part in leaderboards.
func (a *AI) Scores() *scorekeeper.Keeper { return a.scores }
