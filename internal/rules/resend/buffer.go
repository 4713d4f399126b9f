package resend

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/fields"
)

// Buffer is the end of a stream of frames, which are counted from its beginning. The zero value is the beginning.
// It is owned by one goroutine.
type Buffer struct {
	bytes  []byte
	pieces []piece // of bytes, ascending; the first begins at 0
	acked  uint64  // frames that need not be sent again
	sent   uint64  // frames
}

// piece is some frames that are forgotten together.
type piece struct {
	before uint64 // frames before its first one
	at     int    // where that begins in Buffer.bytes
}

const (
	// pieceSize is from how many bytes on a piece is full.
	pieceSize = 1 << 10
	// keepMost is how large a memory is kept when everything was acknowledged.
	keepMost = 16 << 10
)

// ErrForgotten is returned for frames that the other side has acknowledged, or that it cannot have.
var ErrForgotten = errors.New("these frames are not kept")

// Add appends whole frames, after which sent frames were sent since the beginning.
func (b *Buffer) Add(frames []byte, sent uint64) {
	if len(frames) == 0 {
		return
	}
	if n := len(b.pieces); n == 0 || len(b.bytes)-b.pieces[n-1].at >= pieceSize {
		b.pieces = append(b.pieces, piece{before: b.sent, at: len(b.bytes)})
	}
	b.bytes = append(b.bytes, frames...)
	b.sent = sent
}

// Ack forgets frames of which the other side says that it has so many since the beginning. Some of them may be kept until
// more is acknowledged.
func (b *Buffer) Ack(frames uint64) {
	if frames <= b.acked || frames > b.sent {
		return
	}
	b.acked = frames
	if frames == b.sent {
		b.bytes, b.pieces = b.bytes[:0], b.pieces[:0]
		if cap(b.bytes) > keepMost {
			b.bytes, b.pieces = nil, nil
		}
		return
	}
	n := b.piece(frames)
	if at := b.pieces[n].at; at > len(b.bytes)/2 { // else moving the rest would cost more than it frees
		b.bytes = b.bytes[:copy(b.bytes, b.bytes[at:])]
		b.pieces = b.pieces[:copy(b.pieces, b.pieces[n:])]
		for i := range b.pieces {
			b.pieces[i].at -= at
		}
	}
}

// piece is the index of the last piece that begins with or before the frame behind so many.
func (b *Buffer) piece(frames uint64) int {
	n, found := slices.BinarySearchFunc(b.pieces, frames, func(p piece, f uint64) int {
		if p.before < f {
			return -1
		}
		return int(min(p.before-f, 1))
	})
	if !found {
		n--
	}
	return n
}

// After is all that was sent after so many frames. It is valid until the next call of Add or Ack.
func (b *Buffer) After(frames uint64) ([]byte, error) {
	if frames == b.sent {
		return nil, nil
	}
	if frames < b.acked || frames > b.sent {
		return nil, fmt.Errorf("resend: after frame %d: %w", frames, ErrForgotten)
	}
	p := b.pieces[b.piece(frames)]
	rest := b.bytes[p.at:]
	for range frames - p.before {
		n, err := fields.Skip(rest)
		if err != nil {
			return nil, fmt.Errorf("resend: after frame %d: %w", frames, err)
		}
		rest = rest[n:]
	}
	return rest, nil
}

// All returns the frames behind those that were acknowledged, whose number is acked. It is valid until the next call of Add or Ack.
func (b *Buffer) All() (frames []byte, acked uint64) {
	frames, _ = b.After(b.acked) // cannot fail
	return frames, b.acked
}

// From returns a buffer with the frames behind the first acked ones, up to frame sent.
func From(frames []byte, acked, sent uint64) Buffer {
	b := Buffer{bytes: slices.Clip(frames), acked: acked, sent: sent}
	if len(frames) > 0 {
		b.pieces = []piece{{before: acked}}
	}
	return b
}

// Len is how many bytes are kept.
func (b *Buffer) Len() int { return len(b.bytes) }
