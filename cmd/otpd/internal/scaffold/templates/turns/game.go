package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/corentings/chess/v2"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

const thinkingTime = 5 * time.Minute // for each side

// hall has all players and tables, so everybody can watch every game.
var hall = do.Location{Parent: do.WellKnown(1), Zone: 1}

// Club is the parent of everything else.
type Club struct {
	do.Object `do:"private"`
}

// Table is one game. Fields with broadcast are sent to all who see it. Clients cannot set any.
type Table struct {
	do.Object
	Seats  [2]Seat   `do:"required,broadcast"` // white, black
	Moves  []string  `do:"required,broadcast"` // such as e2e4 and a7a8q
	Board  string    `do:"required,broadcast"` // in Forsyth-Edwards notation
	Legal  []string  `do:"required,broadcast"` // empty unless the game is running
	Since  time.Time `do:"required,broadcast"` // the last move, or the end
	Result string    `do:"required,broadcast"`
}

// Seat is one side of a Table.
type Seat struct {
	Player do.ID
	Name   string
	Left   time.Duration // at the time Since
}

// Player is somebody who is logged in. Fields with db are stored.
type Player struct {
	do.Object `do:"aimove"`
	Account   do.ID                    `do:"required,db,unique"`
	Name      string                   `do:"required,db,broadcast,max=100"`
	Wins      int32                    `do:"required,db,broadcast"`
	Play      do.Call[struct{}, do.ID] `do:"ownsend,rate=2"`
	Push      do.Call[string, bool]    `do:"ownsend,rate=10,max=5"`
}

// PlayerAI has the server's handlers for a Player. What a handler changes is sent when it returns, all or nothing.
type PlayerAI struct {
	Player
	game *game
}

// OnPlay seats the player opposite one who waits, or at a new table.
func (p *PlayerAI) OnPlay(struct{}) (do.ID, error) {
	repo, seat := p.game.repo, Seat{p.ID(), p.Name, thinkingTime}
	if t := p.table(); t != nil {
		return t.ID(), nil
	}
	for _, t := range ai.FindAll[Table](repo) {
		if t.Seats[1].Player.IsZero() {
			t.Seats[1] = seat
			return t.ID(), p.game.update(t)
		}
	}
	t := do.New[Table]() // unlike &Table{}, it applies the default= of tags
	t.Seats[0], t.Board = seat, chess.NewGame().FEN()
	err := repo.Create(t, hall)
	return t.ID(), err
}

// OnPush makes a move, and reports whether it ends the game.
func (p *PlayerAI) OnPush(move string) (bool, error) {
	t := p.table()
	if t == nil || t.Seats[t.turn()].Player != p.ID() || t.left(p.game.repo.Now()) <= 0 {
		return false, errors.New("it is not your turn")
	}
	if !slices.Contains(t.Legal, move) {
		return false, errors.New("that move is not legal")
	}
	t.Seats[t.turn()].Left = t.left(p.game.repo.Now())
	t.Moves = append(t.Moves, move)
	err := p.game.update(t)
	return t.Result != "", err
}

// OnAccountRenamed runs when a guest has signed up, or an operator has renamed the account.
func (p *PlayerAI) OnAccountRenamed(name string) {
	p.Name = name

	if t := p.table(); t != nil {
		for side, seat := range t.Seats {
			if seat.Player == p.ID() {
				t.Seats[side].Name = name
			}
		}
	}
}

// table returns the player's unfinished game, or nil.
func (p *PlayerAI) table() *Table {
	for _, t := range ai.FindAll[Table](p.game.repo) {
		if t.Result == "" && (t.Seats[0].Player == p.ID() || t.Seats[1].Player == p.ID()) {
			return t
		}
	}
	return nil
}

func (t *Table) turn() int { return len(t.Moves) % 2 }

func (t *Table) left(now time.Time) time.Duration { return t.Seats[t.turn()].Left - now.Sub(t.Since) }

// update replays the moves. So the whole game is in fields, and goes on when this process is replaced.
func (g *game) update(t *Table) error {
	board := chess.NewGame()
	for _, move := range t.Moves {
		if err := board.PushNotationMove(move, chess.UCINotation{}, nil); err != nil {
			return err
		}
	}
	t.Board = board.FEN()
	t.Since = g.repo.Now()
	t.Legal = nil
	switch {
	case board.Method() == chess.Checkmate:
		g.win(t, 1-t.turn(), "by checkmate")
	case board.Outcome() == chess.Draw:
		t.Result = "Draw"
	default:
		for _, move := range board.ValidMoves() {
			t.Legal = append(t.Legal, move.String())
		}
	}
	return nil
}

func (g *game) win(t *Table, side int, how string) {
	t.Result = t.Seats[side].Name + " wins " + how
	t.Since = g.repo.Now()
	t.Legal = nil
	if winner := ai.Find[Player](g.repo, t.Seats[side].Player); winner != nil {
		winner.Wins++
	}
}

// referee ends a game when the player to move is out of time, and clears tables away. A player who has left may come
// back until then, in another tab or on another device.
func (g *game) referee(context.Context) error {
	for _, t := range ai.FindAll[Table](g.repo) {
		switch running := len(t.Legal) > 0; {
		case running && t.left(g.repo.Now()) <= 0:
			t.Seats[t.turn()].Left = 0
			g.win(t, 1-t.turn(), "on time")
		case t.Result != "" && g.repo.Now().Sub(t.Since) > 20*time.Second,
			t.Result == "" && !running && ai.Find[Player](g.repo, t.Seats[0].Player) == nil:
			if err := t.Delete(); err != nil {
				return err
			}
		}
	}
	return nil
}

// restore creates the club, unless it is there: objects outlive this process.
func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Club](repo, hall.Parent) != nil {
		return nil
	}
	return repo.CreateWait(ctx, do.New[Club](), ai.Place{ID: hall.Parent})
}
