package aicore

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Of several steps that are made at once, viewers get only the last. They then draw another path than the one that is
// rewound, so a player could dodge shots by holding inputs back. The inputs of an object with a timed position
// therefore catch up at a bounded pace.

const (
	// catchUp is how many times faster than their rate late inputs are used.
	catchUp = 2
	// freeSteps is how many inputs may be used at once, as they come after a lost packet.
	freeSteps = 2

	// A client with a send rate packs the inputs of at most longestPacket. The viewers' delay adapts to such packets,
	// if they are at most longestBeat apart.
	longestPacket = int64(200 * time.Millisecond)
	longestBeat   = int64(240 * time.Millisecond)
)

// pace spreads out inputs that arrive together. It counts from their arrival, so a slow tick adds no wait. The zero
// value holds nothing back.
type pace struct {
	newest  uint32 // the number of the input that has arrived last
	due     int64  // when that one may be used
	spacing int64  // between the inputs before it

	arrived int64    // when the last packet came
	sizes   [2]int64 // how many new inputs the last packets had
}

// pace is told of each value that a field gets.
func (pi *playerInputs) pace(o *Object, f *do.Field, value []byte) {
	if o.trail == nil || o.inputs == nil || !f.Keywords.Has(fields.Input) {
		return
	}

	if newest, n := inputWindow(value); n > 0 {
		o.inputs.pace.arrive(pi.Now(), o.inputPeriod(), newest, n)
	}
}

// inputWindow returns the number of the newest input in the value of an input field, and how many inputs it has.
func inputWindow(value []byte) (newest uint32, n int64) {
	_, b, _ := fields.ReadArrayHeader(value)
	first, b, _ := fields.ReadUint(b)
	count, _, _ := fields.ReadArrayHeader(b)
	return uint32(first) + uint32(count) - 1, int64(count)
}

// arrive takes in a packet of n inputs, of which some may have come before.
func (p *pace) arrive(now, period int64, newest uint32, n int64) {
	size := min(int64(newest-p.newest), n)
	if size == 0 {
		return
	}

	free := int64(freeSteps)
	if usual := min(p.sizes[0], p.sizes[1]); usual*period <= longestPacket && now-p.arrived <= longestBeat {
		free = max(free, usual)
	}

	p.spacing = period / catchUp
	p.due = max(p.due, now-free*p.spacing) + size*p.spacing
	p.due = min(p.due, now+(n-1)*p.spacing) // nothing waits for inputs that were dropped

	p.newest = newest
	p.arrived = now
	p.sizes = [2]int64{p.sizes[1], size}
}

// dueAt returns from when on an input may be used.
func (p *pace) dueAt(number uint32) int64 {
	return p.due - int64(max(0, int32(p.newest-number)))*p.spacing
}
