package carrier

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

const (
	// repeatFor is how long a value is repeated in datagrams. It is well below the time for which an alias rests, so
	// that a value without an answer cannot reach another object.
	repeatFor = time.Second

	// The server counts copies against a client's rates. So there are none while the link uses more than about half of
	// the default limits: each frame takes its time from a budget, which may be overdrawn by maxBurst.
	timePerFrame = time.Second / 500
	timePerByte  = time.Second / (128 << 10)
	maxBurst     = 250 * time.Millisecond
	maxDebt      = 2 * time.Second
)

// phase says whether the client and the server agree on the aliases.
type phase int

const (
	greeting  phase = iota // the hello or the return has no answer yet
	resending              // after Returned and until its next heartbeat, the client repeats old frames
	playing
)

// outbound chooses the latest values that are copied into datagrams. All frames also go on the stream, so the client's
// count of them holds, and nothing needs a timer. The server drops the copy that arrives later.
type outbound struct {
	goodbye atomic.Bool // the client has sent a Disconnect

	mu        sync.Mutex // guards the rest
	phase     phase
	renames   int            // Aliases frames that the client has not confirmed
	writes    map[int64]bool // contexts of the unanswered sets and moves, which a datagram must not overtake
	values    []sentValue    // the newest unacknowledged value of each field, oldest first
	busyUntil time.Time      // when the budget has paid for all frames so far
}

type sentValue struct {
	ref, serial, field int64
	frame              []byte
	at                 time.Time
}

// noteSent takes note of the client's frames, which it may keep, and returns the datagram to send with them, or nil.
func (o *outbound) noteSent(frames []byte, now time.Time) ([]byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.values = slices.DeleteFunc(o.values, func(v sentValue) bool { return now.Sub(v.at) > repeatFor })
	held := o.phase != playing || o.renames > 0
	var refs []int64

	err := eachFrame(frames, func(kind wire.FrameType, frame []byte) error {
		o.charge(frame, now)
		switch kind {
		case wire.FrameClientSetLatest:
			v := sentValue{frame: frame, at: now}
			if err := readInts(frame, &v.ref, &v.serial, &v.field); err != nil {
				return err
			}
			o.remember(v)
			if !slices.Contains(refs, v.ref) {
				refs = append(refs, v.ref)
			}

		case wire.FrameClientSet, wire.FrameClientMove:
			return o.noteWrite(frame)

		case wire.FrameClientCall:
			held = true // the datagram would arrive first even without any loss

		case wire.FrameClientHeartbeat:
			if o.phase == resending {
				o.phase = playing
			}

		case wire.FrameClientAliasesTaken:
			o.renames = max(0, o.renames-1) // the Aliases may have come on an earlier connection
			o.values = nil

		case wire.FrameClientDisconnect:
			o.goodbye.Store(true)
		}
		return nil
	})
	if err != nil || held || len(o.writes) > 0 || o.busyUntil.Sub(now) > maxBurst {
		return nil, err
	}
	return o.datagram(refs, now), nil
}

func (o *outbound) remember(v sentValue) {
	o.values = slices.DeleteFunc(o.values, func(old sentValue) bool { return old.ref == v.ref && old.field == v.field })
	o.values = append(o.values, v)
}

func (o *outbound) noteWrite(frame []byte) error {
	var context int64
	if err := readInts(frame, &context); err != nil {
		return err
	}

	if o.writes == nil {
		o.writes = map[int64]bool{}
	}
	o.writes[context] = true
	return nil
}

// datagram has all unacknowledged values of an object or none, because an acknowledgement covers the earlier ones.
func (o *outbound) datagram(refs []int64, now time.Time) []byte {
	var datagram []byte
	for _, ref := range refs {
		start := len(datagram)
		for _, v := range o.values {
			if v.ref == ref {
				datagram = append(datagram, v.frame...)
				o.charge(v.frame, now)
			}
		}

		if len(datagram) > transport.MaxDatagram {
			return datagram[:start]
		}
	}
	return datagram
}

func (o *outbound) charge(frame []byte, now time.Time) {
	debt := max(0, o.busyUntil.Sub(now)) + max(timePerFrame, time.Duration(len(frame))*timePerByte)
	o.busyUntil = now.Add(min(debt, maxDebt))
}

// noteAnswer takes note of a frame on the server's stream.
func (o *outbound) noteAnswer(kind wire.FrameType, frame []byte) error {
	o.mu.Lock()
	defer o.mu.Unlock()

	var context, alias, serial int64
	switch kind {
	case wire.FrameClientWelcome, wire.FrameClientAdopted:
		o.phase = playing

	case wire.FrameClientReturned:
		o.phase = resending

	case wire.FrameClientAliases:
		o.renames++

	case wire.FrameClientDone:
		if err := readInts(frame, &context); err != nil {
			return err
		}
		delete(o.writes, context)

	case wire.FrameClientRefused:
		if err := readInts(frame, &context, &alias, &serial); err != nil {
			return err
		}
		if context != 0 {
			delete(o.writes, context)
			break
		}
		o.values = slices.DeleteFunc(o.values, func(v sentValue) bool { return v.ref == alias && v.serial == serial })

	case wire.FrameClientLatestDone:
		if err := readInts(frame, &alias, &serial); err != nil {
			return err
		}
		o.values = slices.DeleteFunc(o.values, func(v sentValue) bool {
			return v.ref == alias && !serials.Newer(uint16(v.serial), uint16(serial))
		})
	}
	return nil
}
