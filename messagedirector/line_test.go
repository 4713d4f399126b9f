package messagedirector

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// end is one end of a line over a bus that keeps the order and loses what it likes.
type end struct {
	line *line
	put  int   // packets that were given to it
	got  []int // what came from the other end
	way  []any // to the other end: a number and its packet, or a beat
}

type sentPacket struct{ seq, taken uint64 }

// works does what a writer does.
func (e *end) works(now time.Duration) {
	for b := e.line.pending(); b != nil; b = e.line.pending() {
		number := e.line.next
		e.way = append(e.way, sentPacket{number, e.line.says()})
		e.line.handed(number, true, now)
	}
	if b := e.line.beat(now); b != nil {
		b.Source.Taken = e.line.says()
		e.way = append(e.way, b)
	}
}

// hears does what a reader does.
func (e *end) hears(m any, now time.Duration) {
	switch m := m.(type) {
	case *wire.BusBeat:
		e.line.acknowledged(m.Source.Taken)
		e.line.hears(m, now)
	case sentPacket:
		e.line.acknowledged(m.taken)
		if e.line.takes(m.seq, 100, now) {
			e.got = append(e.got, int(m.seq))
		}
	}
}

// Whatever is lost, and however often: each packet comes once, in order, and nothing is kept for ever. The last packet and the last
// acknowledgement are lost, too.
func TestLineLosesNothing(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		ends := [2]*end{{line: newLine()}, {line: newLine()}}
		now := time.Duration(0)
		const many = 300
		step := func(loses bool) {
			now += time.Duration(r.IntN(int(30 * time.Millisecond)))
			for i, e := range ends {
				if e.put < many && r.IntN(3) > 0 {
					e.put++
					e.line.add([]byte{byte(i)})
				}
				e.works(now)
				if n := len(e.way); loses && n > 0 && r.IntN(4) == 0 { // a connection breaks
					e.way = e.way[:r.IntN(n)]
				}
				for range r.IntN(1 + len(e.way)) {
					ends[1-i].hears(e.way[0], now)
					e.way = e.way[1:]
				}
			}
		}
		for range 3 * many {
			step(true)
		}
		for range 3 * many {
			step(false)
		}
		for i, e := range ends {
			require.Len(t, e.got, many, "seed %d", seed)
			for k, n := range e.got {
				require.Equal(t, k+1, n)
			}
			require.Empty(t, e.line.kept, "seed %d", seed)
			require.Zero(t, e.line.bytes)
			require.Negative(t, e.line.due(now), "seed %d: end %d is quiet when all is acknowledged", seed, i)
		}
	}
}

func TestLineWaitsForAcknowledgements(t *testing.T) {
	l := newLine()
	for l.room() {
		l.add(make([]byte, windowBytes/8))
	}
	require.Equal(t, 8, len(l.kept))
	require.True(t, l.acknowledged(1))
	require.True(t, l.room())
	require.False(t, l.acknowledged(1), "that is known")
	require.False(t, l.acknowledged(9), "nobody has taken what was not sent")
	for range windowPackets {
		l.add(nil)
	}
	require.False(t, l.room())
}
