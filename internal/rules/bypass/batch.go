package bypass

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

const (
	// maxBytes is about the size at which a batch is full.
	maxBytes = 256 << 10
	// stepBytes is about what a step takes on the bus besides its value.
	stepBytes = 40
)

// Batch builds one wire.Steps after the other, with its recipients. The zero value has none open.
type Batch struct {
	Body *wire.Steps // nil: none is open
	To   []do.Channel

	locations map[do.Location]uint8 // indexes in To
	bytes     int

	// The sizes of recent messages, which the next one is likely to have.
	usualSteps, usualTo int
}

// Open begins a message.
func (b *Batch) Open(body wire.Steps) {
	b.Close()
	body.Steps = make([]wire.Step, 0, b.usualSteps)
	b.Body = &body
	b.To = make([]do.Channel, 0, b.usualTo)
	if b.locations == nil {
		b.locations = make(map[do.Location]uint8)
	}
}

// HasRoom reports whether a message is open, and can take any step.
func (b *Batch) HasRoom() bool {
	return b.Body != nil && len(b.To)+2 <= wire.MaxTo && b.bytes < maxBytes
}

// Add adds a step, for a location and for an owner, which may be zero.
func (b *Batch) Add(step wire.Step, at do.Location, owner do.Channel) {
	index, known := b.locations[at]
	if !known {
		index = uint8(len(b.To))
		b.locations[at] = index
		b.To = append(b.To, do.At(at))
	}
	step.At = index

	if !owner.IsZero() {
		step.Owner = uint8(len(b.To))
		b.To = append(b.To, owner)
	}

	b.Body.Steps = append(b.Body.Steps, step)
	b.bytes += stepBytes + len(step.Fields)
}

// Close ends the open message, if there is one.
func (b *Batch) Close() {
	if b.Body == nil {
		return
	}

	b.usualSteps = max(len(b.Body.Steps), b.usualSteps*3/4)
	b.usualTo = max(len(b.To), b.usualTo*3/4)
	b.Body = nil
	b.To = nil
	b.bytes = 0
	clear(b.locations)
}
