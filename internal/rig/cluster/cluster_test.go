package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// queued returns a cluster whose queue has a message from each of the senders, numbered from 0.
func queued(pick func(int) int, senders ...*Part) *Cluster {
	c := &Cluster{cfg: Config{Pick: pick}}
	for i, from := range senders {
		c.queue = append(c.queue, delivery{from: from, m: wire.Message{Body: &wire.Tick{Unix: int64(i)}}})
	}
	return c
}

func TestOnlyMessagesOfDifferentPairsOvertakeEachOther(t *testing.T) {
	a, b, c := new(Part), new(Part), new(Part)
	order := func(pick func(int) int) (numbers []int64) {
		for q := queued(pick, a, b, a, c, b, c); len(q.queue) > 0; {
			numbers = append(numbers, q.next().m.Body.(*wire.Tick).Unix)
		}
		return numbers
	}
	require.Equal(t, []int64{0, 1, 2, 3, 4, 5}, order(nil))
	require.Equal(t, []int64{3, 5, 1, 4, 0, 2}, order(func(n int) int { return n - 1 }))
}

func TestTheChoiceIsAmongTheOldestMessages(t *testing.T) {
	var offered int
	queued(func(n int) int { offered = n; return 0 }, make([]*Part, 5000)...).next()
	require.Equal(t, 1024, offered)
}

// If it did, a game's test with many objects would take quadratic time.
func TestTakingAMessageDoesNotMoveThoseBehindIt(t *testing.T) {
	c := queued(nil, make([]*Part, 100)...)
	last := &c.queue[99]
	c.next()
	require.Same(t, last, &c.queue[98])
}
