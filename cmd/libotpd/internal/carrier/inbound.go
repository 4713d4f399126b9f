package carrier

import (
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// frameUncountedLatest is the number of a ClientLatest that came in a datagram. The client must not count it among the
// frames of the stream. It exists only between the library and the game.
const frameUncountedLatest = 1000 + wire.FrameClientLatest

// inbound turns the server's datagrams into frames that a client without datagrams can read.
type inbound struct {
	// begun says that the server has answered the hello or the return. An earlier datagram may have other aliases.
	begun bool
	small wire.SmallDecoder
}

// noteStream keeps what later datagrams need of a frame on the stream.
func (in *inbound) noteStream(kind wire.FrameType, frame []byte) error {
	switch kind {
	case wire.FrameClientWelcome, wire.FrameClientReturned, wire.FrameClientAdopted, wire.FrameClientAliases:
		in.begun = true
		in.small.Reset()

	case wire.FrameClientLeave:
		var alias int64
		if err := readInts(frame, &alias); err != nil {
			return err
		}
		in.small.Forget(uint32(alias))

	case wire.FrameClientSmall:
		return in.readSmall(frame, false, func(*wire.ClientLatest) {})
	}
	return nil
}

// appendDatagram appends a frame for each latest value in a datagram.
func (in *inbound) appendDatagram(dst, datagram []byte) ([]byte, error) {
	if !in.begun {
		return dst, nil
	}

	add := func(latest *wire.ClientLatest) { dst = appendUncounted(dst, latest) }
	err := eachFrame(datagram, func(kind wire.FrameType, frame []byte) error {
		switch kind {
		case wire.FrameClientLatest:
			latest, _, err := wire.ParseClientLatest(frame)
			if err != nil {
				return err
			}
			add(&latest)

		case wire.FrameClientLatestBatch:
			batch, _, err := wire.ParseClientLatestBatch(frame)
			if err != nil {
				return err
			}
			values := batch.Reader()
			for values.Next() {
				add(&values.Latest)
			}
			return values.Err()

		case wire.FrameClientSmall:
			return in.readSmall(frame, true, add)
		}
		return nil
	})
	return dst, err
}

func (in *inbound) readSmall(frame []byte, datagram bool, visit func(*wire.ClientLatest)) error {
	small, _, err := wire.ParseClientSmall(frame)
	if err != nil {
		return err
	}

	in.small.Begin(&small, datagram)
	for in.small.Next() {
		visit(&in.small.Latest)
	}
	return in.small.Err()
}

func appendUncounted(dst []byte, latest *wire.ClientLatest) []byte {
	dst = fields.AppendArrayHeader(dst, 5)
	dst = fields.AppendUint(dst, uint64(frameUncountedLatest))
	dst = fields.AppendUint(dst, uint64(latest.Alias))
	dst = fields.AppendUint(dst, uint64(latest.Serial))
	dst = fields.AppendUint(dst, uint64(latest.Field))
	return append(dst, latest.Value...)
}
