// Package leaderboards has the routes by which operators look at leaderboards, and remove a cheater's scores.
package leaderboards

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/scores"
)

// Subject returns the routes.
func Subject() admin.Subject {
	return admin.Subject{Title: "Leaderboards", Routes: []admin.Route{
		{
			Method: "GET", Path: "/boards", Role: api.RoleViewer, Handle: withBoards(listBoards),
			Summary: "A page of the leaderboards, with their sizes.",
		},
		{
			Method: "GET", Path: "/boards/top", Role: api.RoleViewer, Handle: withBoards(showTop),
			Summary: "A page of a leaderboard, best first.",
		},
		{
			Method: "GET", Path: "/scores/{player}", Role: api.RoleModerator, Handle: withBoards(showScores),
			Summary: "A player's scores and ranks on all leaderboards.",
		},
		{
			Method: "DELETE", Path: "/scores/{player}", Role: api.RoleModerator, Handle: withBoards(removeScores),
			Summary: "Take a player off one leaderboard, or off all.",
		},
	}}
}

// usualPage is the size of a page without a limit.
const usualPage = 100

// withBoards gives a handler the world. A game without leaderboards gets the empty answer instead.
func withBoards[A any](handle func(*admin.Request, *belongings.World) (A, error)) func(*admin.Request) (any, error) {
	return func(r *admin.Request) (any, error) {
		r, cancel := r.ForBelongings() // a player may be on thousands of boards
		defer cancel()

		w, err := r.World()
		if err != nil || w.Boards() == nil {
			return new(A), err
		}
		return handle(r, w)
	}
}

func listBoards(r *admin.Request, w *belongings.World) (page api.Boards, _ error) {
	limit, err := r.Int("limit", usualPage, 1, api.MaxScores)
	if err != nil {
		return page, err
	}
	after := r.Param("after")
	if after != "" && scores.CheckName(after) != nil {
		return page, admin.Errorf(http.StatusBadRequest, "after: %.60q is not the name of a board", after)
	}

	for b, err := range w.Boards().List(r.Context(), after) {
		if err != nil {
			return page, err
		}
		if len(page.Boards) == limit {
			page.Next = page.Boards[limit-1].Name
			break
		}
		page.Boards = append(page.Boards, api.Board{Name: b.Name, Entries: b.Total(), Closed: b.Closed})
	}
	return page, nil
}

func showTop(r *admin.Request, w *belongings.World) (page api.Scores, _ error) {
	name, after := r.Param("board"), r.Param("after")
	if err := errors.Join(scores.CheckName(name), scores.CheckCursor(after)); err != nil {
		return page, admin.Errorf(http.StatusBadRequest, "%v", err)
	}
	limit, err := r.Int("limit", usualPage, 1, api.MaxScores)
	if err != nil {
		return page, err
	}

	b, err := existing(r, w, name)
	if err != nil {
		return page, err
	}
	top, err := w.Boards().Top(r.Context(), b, after, limit)

	page.Next = top.Next
	for i := range top.Entries {
		page.Scores = append(page.Scores, belongings.ShowScore(name, &top.Entries[i]))
	}
	return page, err
}

// existing returns a board with all its scores. An operator's typo must not look like an empty board.
func existing(r *admin.Request, w *belongings.World, name string) (*scores.Board, error) {
	if scores.CheckName(name) == nil {
		if b, err := w.Boards().Settle(r.Context(), name); err != nil || b.Exists() {
			return b, err
		}
	}
	return nil, admin.Errorf(http.StatusNotFound, "no board has the name %.60q: otpd scores boards lists them", name)
}

// selection is the scores that a request is about.
type selection struct {
	player    admin.Player
	boards    *scores.Store
	standings []scores.Standing
	shown     api.Scores
}

func selectScores(r *admin.Request, w *belongings.World) (*selection, error) {
	player, err := r.OnePlayer(r.Param("player"))
	if err != nil {
		return nil, err
	}
	s := &selection{player: player, boards: w.Boards()}
	s.boards.Each = inLanes

	entrant := player.ID
	if id, isID := admin.PlayerID(r.Param("player")); isID { // a character's id stands for that alone
		entrant = id
	}
	owned, err := w.Collect(entrant, nil)
	if err != nil {
		return nil, err
	}
	if s.standings, err = w.Standings(entrant, owned.Rows); err != nil {
		return nil, err
	}

	if name := r.Param("board"); name != "" {
		if _, err := existing(r, w, name); err != nil {
			return nil, err
		}
		s.standings = slices.DeleteFunc(s.standings, func(st scores.Standing) bool { return st.Board.Name != name })
	}
	return s, s.show(r.Context())
}

// inLanes is scores.Store.Each for the goroutines of a request.
func inLanes(ctx context.Context, n int, task func(ctx context.Context, i int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)

	admin.InLanes(ctx, n, func(i int) {
		if err := task(ctx, i); err != nil {
			fail(err)
		}
	})
	return context.Cause(ctx)
}

// show adds the ranks.
func (s *selection) show(ctx context.Context) error {
	s.shown.Scores = make([]api.Score, len(s.standings))
	return inLanes(ctx, len(s.standings), func(ctx context.Context, i int) error {
		st := &s.standings[i]
		err := s.boards.Rank(ctx, st)
		s.shown.Scores[i] = belongings.ShowScore(st.Board.Name, &st.Entry)
		return err
	})
}

func showScores(r *admin.Request, w *belongings.World) (api.Scores, error) {
	s, err := selectScores(r, w)
	if err != nil {
		return api.Scores{}, err
	}
	return s.shown, nil
}

// loggedScore is what the audit log keeps of a score. It has no name, which a deletion could not erase.
type loggedScore struct {
	Board    string `json:"board"`
	ID       do.ID  `json:"id"`
	Points   int64  `json:"points"`
	Tiebreak int64  `json:"tiebreak"`
}

func removeScores(r *admin.Request, w *belongings.World) (api.Scores, error) {
	s, err := selectScores(r, w)
	if err != nil {
		return api.Scores{}, err
	}

	var old []loggedScore
	for _, score := range s.shown.Scores {
		old = append(old, loggedScore{score.Board, score.ID, score.Points, score.Tiebreak})
	}
	change := admin.Change{Action: "scores remove", Target: s.player.Name, Old: old}.Of(s.player.ID)
	return s.shown, r.Audit(change, func(*admin.Change) error {
		if len(s.standings) == 0 {
			return admin.Unchanged("the player has no such scores")
		}
		return s.boards.RemoveAll(r.Context(), s.standings)
	})
}
