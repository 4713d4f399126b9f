package scores

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math"
	"strings"

	"github.com/otpd/otpd/do"
)

// Order says which scores are better. By default, higher ones are.
type Order uint8

// The bits of an Order. They are stored.
const (
	LowPointsWin    Order = 1
	LowTiebreakWins Order = 2
)

// ascending maps a number to one that is lower if the number is better.
func (o Order) ascending(n int64, lowWins Order) uint64 {
	shifted := uint64(n) ^ 1<<63
	if o&lowWins != 0 {
		return shifted
	}
	return ^shifted
}

// compare is below 0 if a is the better score.
func (o Order) compare(a, b Score) int {
	return cmp.Or(
		cmp.Compare(o.ascending(a.Points, LowPointsWin), o.ascending(b.Points, LowPointsWin)),
		cmp.Compare(o.ascending(a.Tiebreak, LowTiebreakWins), o.ascending(b.Tiebreak, LowTiebreakWins)),
	)
}

// positionLength is the length of a position: four numbers of 64 bits, in hexadecimal.
const positionLength = 4 * 16

// position returns a text by which entries sort best first: points, tiebreak, who was first, and the row. No two
// entries have the same one, so a range can begin in the middle of equal scores.
func (o Order) position(e *Entry) string {
	return hexOf(
		o.ascending(e.Points, LowPointsWin),
		o.ascending(e.Tiebreak, LowTiebreakWins),
		uint64(e.Reached.UnixNano()),
		binary.BigEndian.Uint64(e.id[8:]),
	)
}

// isPosition reports whether a text, which may come from a player, has the form of a position.
func isPosition(s string) bool {
	return len(s) == positionLength && strings.Trim(s, "0123456789abcdef") == ""
}

// afterAll sorts after every position.
const afterAll = "g"

// keyPrefix begins the keys of a board's entries. It has the random half of the board's id.
func keyPrefix(board do.ID) string { return hex.EncodeToString(board[8:]) }

func hexOf(numbers ...uint64) string {
	var b []byte
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return hex.EncodeToString(b)
}

// entryID returns the id of the one row that an entrant can have on a board. It is in the board's partition.
func entryID(board, entrant do.ID) do.ID {
	sum := sha256.Sum256(append(board[:], entrant[:]...))
	high, low := binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])
	return do.NewID(max(board.Partition(), 1), int64(high), low)
}

// sum adds two numbers. It stops at the limits of their type, so that the best score cannot turn into the worst.
func sum(a, b int64) int64 {
	switch total := a + b; {
	case b > 0 && total < a:
		return math.MaxInt64
	case b < 0 && total > a:
		return math.MinInt64
	default:
		return total
	}
}
