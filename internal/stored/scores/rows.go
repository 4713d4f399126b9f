package scores

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/table"
)

// RankedBoard is the row of a leaderboard.
type RankedBoard struct {
	do.Object
	Name   string `do:"required,db,unique,maxlen=200"` // of a dropped board: see droppedName
	Order  Order  `do:"required,db"`
	Closed bool   `do:"required,db"`
	Counts []byte `do:"required,db,maxlen=1000000"` // see counts.encode

	// Others leave the changes to Keeper until KeptUntil, in unix nanoseconds. That only saves them conflicts.
	Keeper    uint64 `do:"required,db"`
	KeptUntil int64  `do:"required,db"`
}

// RankedEntry is the row with one entrant's score on one board. A row without a board is a tombstone: see Store.Bury.
type RankedEntry struct {
	do.Object
	Key      string `do:"required,db,index,maxlen=100"` // see keyPrefix and position
	Entrant  do.ID  `do:"required,db,index"`
	Board    do.ID  `do:"required,db"`
	Name     string `do:"required,db,maxlen=400"`
	Points   int64  `do:"required,db"`
	Tiebreak int64  `do:"required,db"`
	Reached  int64  `do:"required,db"` // unix nanoseconds
}

// RankedChange is the row of a change that has not been applied.
type RankedChange struct {
	do.Object
	Key      string `do:"required,db,index,maxlen=220"` // see changeKey
	Entrant  do.ID  `do:"required,db,index"`
	Action   Action `do:"required,db"`
	Order    Order  `do:"required,db"`
	Name     string `do:"required,db,maxlen=400"`
	Points   int64  `do:"required,db"`
	Tiebreak int64  `do:"required,db"`
	Made     int64  `do:"required,db"` // unix nanoseconds
}

// Register registers the three classes.
func Register(r *do.Registry) error {
	return errors.Join(r.Class(RankedBoard{}), r.Class(RankedEntry{}), r.Class(RankedChange{}))
}

// ChangeClass is the name of the class of changes.
const ChangeClass = "RankedChange"

// Classes are the three classes as a cluster has them.
type Classes struct{ Board, Entry, Change *do.Class }

// ClassesIn returns the classes in a schema, which may be nil. A game without boards may use the names for its own.
func ClassesIn(s *do.Schema) (c Classes, ok bool) {
	c = Classes{table.ClassIn[RankedBoard](s), table.ClassIn[RankedEntry](s), table.ClassIn[RankedChange](s)}
	return c, c.Board != nil && c.Entry != nil && c.Change != nil
}

// IsClass reports whether a class of a schema is one of the three.
func IsClass(s *do.Schema, class *do.Class) bool {
	c, ok := ClassesIn(s)
	return ok && slices.Contains([]string{c.Board.Name(), c.Entry.Name(), c.Change.Name()}, class.Name())
}

// Limits in bytes.
const (
	MaxBoardName = 200
	MaxScoreName = 400
)

// ErrInvalid is wrapped by errors about arguments.
var ErrInvalid = errors.New("invalid argument")

// CheckName returns an error if a board cannot have a name.
func CheckName(name string) error {
	isText := utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
	if name == "" || len(name) > MaxBoardName || !isText {
		return fmt.Errorf("%w: the name of a board has 1 to %d bytes of UTF-8, and no control characters",
			ErrInvalid, MaxBoardName)
	}
	return nil
}

// droppedPrefix begins the names of dropped boards. No other name can have it.
const droppedPrefix = "\t"

// droppedName is the name of a board from its drop until its entries are removed. So its own name is free at once.
func droppedName(id do.ID) string { return droppedPrefix + id.String() }

// Action is what a change does.
type Action uint8

// The actions. Their numbers are stored.
const (
	Set    Action = 1
	Add    Action = 2
	Best   Action = 3
	Remove Action = 4
	Close  Action = 5
	Drop   Action = 6
	Rename Action = 7
)

func (a Action) isScore() bool { return a == Set || a == Add || a == Best }

// Score is what an entrant has on a board.
type Score struct {
	Points, Tiebreak int64
	Name             string
}

// Change is a change of a board.
type Change struct {
	Board   string
	Action  Action
	Order   Order
	Entrant do.ID // zero for Close and Drop
	Score
	Made int64 // unix nanoseconds; changes that wait together are applied in this order
}

// changeKey sorts the changes of a board by their times.
func changeKey(board string, made int64) string { return changePrefix(board) + hexOf(uint64(made)) }

func changePrefix(board string) string { return board + "\t" }

// Row returns the row that a handler inserts.
func (c *Change) Row() *RankedChange {
	return &RankedChange{
		Key: changeKey(c.Board, c.Made), Entrant: c.Entrant, Action: c.Action, Order: c.Order,
		Name: c.Name, Points: c.Points, Tiebreak: c.Tiebreak, Made: c.Made,
	}
}

// boardOf returns the name of the board in the key of a change.
func boardOf(c *RankedChange) string {
	name, _, _ := strings.Cut(c.Key, "\t")
	return name
}

// BoardOfChange returns the name of the board in the values of a RankedChange.
func BoardOfChange(row fields.Map) string { return boardOf(new(table.Decode[RankedChange](row))) }

// Entry is an entrant's place on a board.
type Entry struct {
	Entrant do.ID
	Score
	Reached time.Time
	Rank    int // from 1; 0: not known

	id, board do.ID
	version   uint64
	key       string
}

// position returns the part of the key that sorts the entry on its board.
func (e *Entry) position() string { return strings.TrimPrefix(e.key, keyPrefix(e.board)) }

func (e *Entry) row() *RankedEntry {
	return &RankedEntry{
		Key: e.key, Entrant: e.Entrant, Board: e.board,
		Name: e.Name, Points: e.Points, Tiebreak: e.Tiebreak, Reached: e.Reached.UnixNano(),
	}
}

func readEntry(row *table.Row[RankedEntry]) Entry {
	v := &row.Value
	return Entry{
		Entrant: v.Entrant, Points: v.Points, Tiebreak: v.Tiebreak, Name: v.Name,
		Reached: time.Unix(0, v.Reached).UTC(), id: row.ID, version: row.Version, board: v.Board, key: v.Key,
	}
}

// Board is the row of a board at one moment. It need not exist.
type Board struct {
	Name   string
	Order  Order
	Closed bool

	id        do.ID
	version   uint64 // 0: the row has yet to be created
	counts    counts
	keeper    uint64
	keptUntil int64
}

// Exists reports whether the board has a row.
func (b *Board) Exists() bool { return !b.id.IsZero() }

// Total returns the number of entries.
func (b *Board) Total() int { return b.counts.total() }

func (b *Board) dropped() bool { return strings.HasPrefix(b.Name, droppedPrefix) }

func (b *Board) row() *RankedBoard {
	return &RankedBoard{
		Name: b.Name, Order: b.Order, Closed: b.Closed,
		Counts: b.counts.encode(), Keeper: b.keeper, KeptUntil: b.keptUntil,
	}
}

func readBoard(row *table.Row[RankedBoard]) *Board {
	v := &row.Value
	return &Board{
		Name: v.Name, Order: v.Order, Closed: v.Closed, id: row.ID, version: row.Version,
		counts: decodeCounts(v.Counts), keeper: v.Keeper, keptUntil: v.KeptUntil,
	}
}
