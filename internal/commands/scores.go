package commands

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/otpd/otpd/internal/operator/api"
)

type scoresCmd struct {
	Boards scoresBoardsCmd `cmd:"" help:"List the leaderboards."`
	Top    scoresTopCmd    `cmd:"" help:"Show the best of a leaderboard."`
	Show   scoresShowCmd   `cmd:"" help:"Show a player's scores and ranks."`
	Remove scoresRemoveCmd `cmd:"" help:"Take a player off one leaderboard, or off all."`
}

// ScorePage selects a page of a list.
type ScorePage struct {
	Flags
	After string `placeholder:"NEXT" help:"Continue an earlier list."`
	Limit int    `default:"50" help:"The most lines to show."`
}

func (c *ScorePage) request(path, board string) request {
	return get(path, query{"board": board, "after": c.After, "limit": strconv.Itoa(c.Limit)})
}

type scoresBoardsCmd struct{ ScorePage }

// Run prints the boards.
func (c *scoresBoardsCmd) Run() error {
	return show(&c.Flags, c.request(Path("boards"), ""), func(p *Printer, list api.Boards) {
		p.Head(len(list.Boards), "No board has a score yet.", "BOARD", "ENTRIES", "STATE")
		for _, b := range list.Boards {
			state := "open"
			if b.Closed {
				state = "closed"
			}
			p.Row(b.Name, b.Entries, state)
		}
		if list.Next != "" {
			p.Linef("For more, add --after=%q", list.Next)
		}
	})
}

type scoresTopCmd struct {
	Board string `arg:"" help:"The name of the board."`
	ScorePage
}

// Run prints a page of a board.
func (c *scoresTopCmd) Run() error {
	return show(&c.Flags, c.request(Path("boards", "top"), c.Board), printScores)
}

func printScores(p *Printer, list api.Scores) {
	p.Head(len(list.Scores), "No scores.", "BOARD", "RANK", "POINTS", "TIEBREAK", "NAME", "ID", "SINCE")
	for _, s := range list.Scores {
		p.Row(s.Board, s.Rank, s.Points, s.Tiebreak, shorten(s.Name), s.ID, s.Time)
	}
	if list.Next != "" {
		p.Linef("For more, add --after=%s", list.Next)
	}
}

// ScoreChoice selects scores of a player.
type ScoreChoice struct {
	Flags
	Player string `arg:"" help:"A player with all characters, or the id of one character or other object."`
	Board  string `placeholder:"NAME" help:"Only this board."`
}

func (c *ScoreChoice) request(method string) request {
	return patient(request{method, Path("scores", c.Player) + query{"board": c.Board}.String(), nil})
}

type scoresShowCmd struct{ ScoreChoice }

// Run prints the scores.
func (c *scoresShowCmd) Run() error { return show(&c.Flags, c.request(http.MethodGet), printScores) }

type scoresRemoveCmd struct {
	ScoreChoice
	Yes bool `help:"Really remove the scores. Without it, the command lists them, and fails."`
}

// Run removes the scores.
func (c *scoresRemoveCmd) Run() error {
	method, verb := http.MethodGet, "would remove"
	if c.Yes {
		method, verb = http.MethodDelete, "removed"
	}

	err := show(&c.Flags, c.request(method), func(p *Printer, list api.Scores) {
		printScores(p, list)
		p.Linef("%s %s", verb, counted(len(list.Scores), "score"))
	})
	if err == nil && !c.Yes {
		return errors.New("nothing was removed: add --yes")
	}
	return err
}
