// Package boards keeps leaderboards. A board has a name, so a season or a region is another name.
//
//	season := boards.Named(repo, "ranked/2027-01")
//	err := season.Set(hero.ID(), boards.Score{Points: hero.Rating, Name: hero.Name})
//	...
//	top, err := season.Top(ctx, "", 10)
//	mine, err := season.Around(ctx, hero.ID(), 3)
//
// A score belongs to an id: that of an account, a character or a guild. Better points come first, then the better
// tiebreak, and then whoever got that score first. So no two entries have the same rank.
//
// # Writing
//
// The methods without a context do not wait. Like [ai.Insert], each is part of the running handler's transaction, and
// counts exactly once or not at all. They never conflict with those of other handlers.
//
// # Reading
//
// The methods with a context wait, and count as queries. They see all changes that this process has made before.
// [Board.Top] also sees those of all other processes, while the ranks of [Board.Around] and [Board.Among] may be up to
// a second old.
//
// Boards are rows in the database, so every AI process can use them, and none has to serve them. The guide is
// https://github.com/otpd/otpd/blob/main/docs/games/leaderboards.md.
package boards

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/aicore/scorekeeper"
	"github.com/otpd/otpd/internal/stored/scores"
)

// ErrInvalid is wrapped by the errors about a name, an id, a size or a cursor that is not allowed.
var ErrInvalid = scores.ErrInvalid

// Register registers the three classes in which boards are stored. Go clients register them, too, so that their schema
// equals the cluster's.
func Register(r *do.Registry) error { return scores.Register(r) }

// Option changes which scores are better. By default, higher ones are.
type Option uint8

// The options. A board keeps those with which it got its first score.
const (
	LowPointsWin    = Option(scores.LowPointsWin) // as in a race
	LowTiebreakWins = Option(scores.LowTiebreakWins)
)

// Board refers to a leaderboard by its name.
type Board struct {
	r     *ai.Repository
	name  string
	order scores.Order
}

// Named returns the board with a name, which is empty until it gets a score. A name has 1 to 200 bytes and no control
// characters, or all methods fail with [ErrInvalid]. Names are compared exactly.
func Named(r *ai.Repository, name string, options ...Option) Board {
	b := Board{r: r, name: name}
	for _, option := range options {
		b.order |= scores.Order(option)
	}
	return b
}

// Score is what somebody has achieved.
type Score struct {
	Points   int64
	Tiebreak int64 // decides between equal points

	// Name is what lists show, in up to 400 bytes. Any score replaces the stored name, unless its own is empty.
	Name string
}

// Set replaces a score.
func (b Board) Set(id do.ID, s Score) error { return b.score("set", scores.Set, id, s) }

// Add adds to the points and the tiebreak of a score, which begin at 0. The sums stop at the limits of int64.
func (b Board) Add(id do.ID, s Score) error { return b.score("add to", scores.Add, id, s) }

// Best replaces a score if the new one is better.
func (b Board) Best(id do.ID, s Score) error { return b.score("improve", scores.Best, id, s) }

// Remove removes a score, if there is one. That also works on a closed board.
func (b Board) Remove(id do.ID) error { return b.score("remove", scores.Remove, id, Score{}) }

// Rename changes the Name of a score, if there is one. That also works on a closed board.
func (b Board) Rename(id do.ID, name string) error {
	return b.score("rename", scores.Rename, id, Score{Name: name})
}

// Close makes the board ignore all later scores, so that its pages stay as they are while you pay rewards.
func (b Board) Close() error { return b.change("close", scores.Change{Action: scores.Close}) }

// Drop deletes the board. It is empty at once, and open for new scores. Its rows are removed in the background.
func (b Board) Drop() error { return b.change("drop", scores.Change{Action: scores.Drop}) }

func (b Board) score(verb string, action scores.Action, id do.ID, s Score) error {
	verb += " a score on"
	switch {
	case id.IsZero():
		return b.wrap(verb, invalid("the id is zero"))
	case len(s.Name) > scores.MaxScoreName || !utf8.ValidString(s.Name) || strings.ContainsRune(s.Name, 0):
		return b.wrap(verb, invalid("its Name must be up to %d bytes of UTF-8 without NUL", scores.MaxScoreName))
	}
	return b.change(verb, scores.Change{Action: action, Entrant: id, Score: scores.Score(s)})
}

func (b Board) change(verb string, c scores.Change) error {
	c.Board, c.Order = b.name, b.order
	if err := scores.CheckName(b.name); err != nil {
		return b.wrap(verb, err)
	}
	if err := keeperOf(b.r).Stamp(&c); err != nil {
		return b.wrap(verb, err)
	}

	_, err := ai.Insert(b.r, c.Row())
	return b.wrap(verb, err)
}

func keeperOf(r *ai.Repository) *scorekeeper.Keeper {
	return aicore.FeatureOf[*scorekeeper.Keeper](aicore.Of(r))
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

func (b Board) wrap(verb string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("boards: %s %.200q: %w", verb, b.name, err)
}
