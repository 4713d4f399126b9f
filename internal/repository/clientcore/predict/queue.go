package predict

import (
	"bytes"
	"errors"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// ErrAhead is wrapped by the error for an input while those of a whole second are not used yet.
var ErrAhead = errors.New("too many inputs are not confirmed")

// Object is the object that a Queue steers. All values are encoded, and have the types of its two fields.
type Object struct {
	Input, Predicted *do.Field // as the game declares them; the server's may have more members

	Served func() []byte                             // returns the server's newest value of Predicted
	Write  func(first uint32, inputs [][]byte) error // sets Input
}

// InputType returns the type of one input.
func (o *Object) InputType() *fields.Type { return o.Input.Type.Members()[1].Type.Elem() }

// Queue numbers and sends the inputs of one object, and keeps them until the server has used them. It is owned by the
// loop of the object's repository.
type Queue struct {
	Object

	truth  []byte   // the server's value, as of the last Confirm
	last   uint32   // the number of the last input
	unused [][]byte // the inputs up to last that truth does not include
	unsent int      // inputs since the last Send
}

// NewQueue starts from the value that the object has.
func NewQueue(o Object) *Queue {
	q := &Queue{Object: o, truth: bytes.Clone(o.Served())}
	q.last = q.usedIn(q.truth)
	return q
}

// Rate returns the inputs per second.
func (q *Queue) Rate() float64 { return q.Input.Rate }

// Unused returns the inputs that the server has not confirmed, the oldest first.
func (q *Queue) Unused() [][]byte { return q.unused }

// Unsent returns how many inputs wait for the rest of their packet.
func (q *Queue) Unsent() int { return min(q.unsent, len(q.unused)) }

// Last returns the number of the last input.
func (q *Queue) Last() uint32 { return q.last }

// Used reports whether the server's newest value includes the input with that number.
func (q *Queue) Used(input uint32) bool { return int32(q.usedIn(q.Served())-input) >= 0 }

// Room returns how many more inputs there may be now.
func (q *Queue) Room() int { return int(math.Ceil(q.Rate())) - len(q.unused) }

// Push keeps an input. It sends the inputs once size of them have not been sent. After an error nothing has changed.
func (q *Queue) Push(input []byte, size int) error {
	if q.Room() <= 0 {
		return ErrAhead
	}
	if err := q.InputType().Check(input); err != nil {
		return err
	}

	unsent := q.Unsent()
	q.unused, q.last = append(q.unused, input), q.last+1
	if unsent+1 < size {
		q.unsent = unsent + 1
	} else if err := q.Send(); err != nil {
		q.unsent = unsent
		q.unused, q.last = q.unused[:len(q.unused)-1], q.last-1
		return err
	}
	return nil
}

// Send sends all inputs that are not confirmed.
func (q *Queue) Send() error {
	q.unsent = 0
	return q.Write(q.last-uint32(len(q.unused))+1, q.unused)
}

// Confirm drops the inputs that the server's newest value includes, and reports whether that value has changed.
func (q *Queue) Confirm() bool {
	if bytes.Equal(q.Served(), q.truth) {
		return false
	}
	q.truth = bytes.Clone(q.Served())

	used := q.usedIn(q.truth)
	ahead := int(int32(q.last - used))
	if ahead < 0 { // the inputs of an earlier session or owner
		q.last, ahead = used, 0
	}
	q.unused = slices.Delete(q.unused, 0, max(0, len(q.unused)-ahead))
	return true
}

// Abandon forgets the inputs that are not confirmed, because the object no longer has this owner. The next Confirm
// reports a change.
func (q *Queue) Abandon() {
	if len(q.unused) > 0 {
		q.unused, q.last, q.truth = nil, q.usedIn(q.truth), nil
	}
}

// usedIn returns the number of the last input that a value includes.
func (q *Queue) usedIn(value []byte) uint32 {
	i := slices.IndexFunc(q.Predicted.Type.Members(), isUsed)
	n, _, _ := fields.ReadUint(members(value)[i])
	return uint32(n)
}
