package leanlink

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Stream splits what a client reads from an agent into frames, over any carrier. It copies only a frame that has come in part.
type Stream struct {
	Frames uint64 // so far, which is what heartbeats acknowledge
	rest   []byte
}

// Take calls frame for each whole frame that b has or completes, until it fails. frame returns the length of the frame at the front of its
// argument, or fields.ErrShort. A datagram has only whole frames, and they are not counted.
func (s *Stream) Take(b []byte, datagram bool, frame func([]byte) (int, error)) error {
	if datagram {
		s = &Stream{}
	} else if len(s.rest) > 0 {
		s.rest = append(s.rest, b...)
		b = s.rest
	}
	for ; len(b) > 0; s.Frames++ {
		n, err := frame(b)
		if err != nil && (datagram || !errors.Is(err, fields.ErrShort)) {
			return err
		} else if err != nil {
			break
		}
		b = b[n:]
	}
	s.rest = append(s.rest[:0], b...)
	return nil
}

// Refusal returns the error that a frame means for a client that expects everything to succeed; nil for other frames.
func Refusal(f wire.Frame) error {
	switch f := f.(type) {
	case *wire.ClientEject:
		return fmt.Errorf("ejected: %d %s", f.Reason, f.Text)
	case *wire.ClientRefused:
		return fmt.Errorf("refused: %w: %s", f.Code, f.Text)
	case *wire.ClientSchema:
		return errors.New("the server is of another build: its schema differs")
	}
	return nil
}
