package api

import (
	"time"

	"github.com/otpd/otpd/do"
)

// MaxScores is the most boards or scores in a page.
const MaxScores = 1000

// Board is a leaderboard.
type Board struct {
	Name    string `json:"name"`
	Entries int    `json:"entries"`
	Closed  bool   `json:"closed"`
}

// Boards answers GET /api/v1/boards, in the order of their names.
//
//	after  Next of the previous page
//	limit  default 100, at most 1,000
type Boards struct {
	Boards []Board `json:"boards"`
	Next   string  `json:"next,omitempty"`
}

// Score is an entry of a leaderboard.
type Score struct {
	Board    string    `json:"board"`
	Rank     int       `json:"rank,omitempty"` // an export has none
	ID       do.ID     `json:"id"`             // of the account, character or other object that has it
	Name     string    `json:"name"`
	Points   int64     `json:"points"`
	Tiebreak int64     `json:"tiebreak"`
	Time     time.Time `json:"time"`
}

// Scores answers GET /api/v1/boards/top, with the best first:
//
//	board  the name of the board
//	after  Next of the previous page
//	limit  default 100, at most 1,000
//
// It also answers GET and DELETE /api/v1/scores/{player}, by board. With an account, these include its belongings. With
// the id of any other object, they are about that alone.
//
//	board  only this board
type Scores struct {
	Scores []Score `json:"scores"`
	Next   string  `json:"next,omitempty"`
}
