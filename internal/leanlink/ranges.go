package leanlink

import "github.com/quic-go/quic-go/quicvarint"

// span is packets from one number to another, both included.
type span struct{ from, to uint64 }

// ranges are the numbers of the packets that came, the latest last.
type ranges []span

// keepRanges is how many ranges an acknowledgement has. Older ones were acknowledged before.
const keepRanges = 8

// add notes a packet. It returns false if that came before, or is too old to tell.
func (r *ranges) add(n uint64) bool {
	s := *r
	i := len(s)
	for i > 0 && s[i-1].from > n {
		i--
	}
	// s[i-1] is the last range that begins at n or before.
	switch {
	case i > 0 && s[i-1].to >= n, i == 0 && len(s) == keepRanges:
		return false
	case i > 0 && s[i-1].to == n-1:
		s[i-1].to = n
		if i < len(s) && s[i].from == n+1 {
			s[i-1].to = s[i].to
			*r = append(s[:i], s[i+1:]...)
		}
	case i < len(s) && s[i].from == n+1:
		s[i].from = n
	default:
		s = append(s, span{})
		copy(s[i+1:], s[i:])
		s[i] = span{n, n}
		if len(s) > keepRanges {
			s = append(s[:0], s[1:]...)
		}
		*r = s
	}
	return true
}

// appendAck appends an ACK frame without a delay (RFC 9000, 19.3).
func (r ranges) appendAck(b []byte) []byte {
	last := r[len(r)-1]
	b = append(b, frameAck)
	b = quicvarint.Append(b, last.to)
	b = append(b, 0)
	b = quicvarint.Append(b, uint64(len(r)-1))
	b = quicvarint.Append(b, last.to-last.from)
	for i := len(r) - 2; i >= 0; i-- {
		b = quicvarint.Append(b, r[i+1].from-r[i].to-2)
		b = quicvarint.Append(b, r[i].to-r[i].from)
	}
	return b
}
