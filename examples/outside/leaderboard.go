package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// boardTime is how old the leaderboard may be.
const boardTime = 10 * time.Second

// rank has what everybody may know of a hero.
type rank struct {
	Name  string `json:"name"`
	Score int64  `json:"score"`
}

// board keeps the leaderboard, so that visitors cannot keep the game and its database busy.
type board struct {
	mu sync.Mutex // held during a query, so that a crowd shares it
	// Guarded by mu.
	ranks []rank
	read  time.Time
}

func (g *game) serveLeaderboard(w http.ResponseWriter, r *http.Request) {
	ranks, err := g.ranks(r.Context())
	if err != nil {
		http.Error(w, "try again", http.StatusServiceUnavailable)
		return
	}

	w.Header().Set("Access-Control-Allow-Origin", "*")
	writeJSON(w, ranks)
}

// ranks returns the ten best heroes, online or not.
func (g *game) ranks(ctx context.Context) ([]rank, error) {
	g.board.mu.Lock()
	defer g.board.mu.Unlock()
	if time.Since(g.board.read) < boardTime {
		return g.board.ranks, nil
	}

	var ranks []rank
	err := g.repo.DoWait(ctx, func(ctx context.Context) error {
		top, err := boards.Named(g.repo, "heroes").Top(ctx, "", 10)
		ranks = make([]rank, len(top.Entries))
		for i, entry := range top.Entries {
			ranks[i] = rank{Name: entry.Name, Score: entry.Points}
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	g.board.ranks, g.board.read = ranks, time.Now()
	return ranks, nil
}

// serveMe tells a web site which player has a token.
func (g *game) serveMe(w http.ResponseWriter, r *http.Request) {
	who, err := accounts.OfRequest(g.repo, r)
	switch {
	case errors.Is(err, ai.CodeDenied):
		http.Error(w, "log in first", http.StatusUnauthorized)
	case err != nil:
		http.Error(w, "try again", http.StatusServiceUnavailable)
	default:
		writeJSON(w, who.Name)
	}
}

func writeJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // otpd reports an answer that is too large
}
