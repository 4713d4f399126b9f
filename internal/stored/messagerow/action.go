package messagerow

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/wire"
)

// An action is a message that an operator has sent. It is tried once, and only if its target still has the values that
// the operator has seen. The class has no column to spare, so Sender has the digest of those values, and SenderHandler
// reads "operator ann, who saw the fields 0,1,5". Lists of messages show Sender only to operators who may read private
// fields. Others could find the values by trying.

// The states of an action that has changed nothing. It is never tried again, and is removed at its time Next.
const (
	Refused State = "refused" // Error says why
	Stale   State = "stale"   // its target has changed since the operator has seen it
)

// RefusalLife is how long the row of a refused action is kept, unless the daemon that has sent it removes it. That
// daemon takes a row that is gone for a delivery, so it must give up earlier.
const RefusalLife = 20 * time.Minute

// MaxArgs is the most bytes of Args.
const MaxArgs = messagekind.MaxArgs

// digestPartition is in the id of no object.
const digestPartition do.Partition = math.MaxUint16

const (
	actionPrefix = "operator "
	seenPrefix   = ", who saw the fields "
)

// MakeAction makes a message the action of an operator. seen are fields of the target, and digest is their Digest.
func (r *Row) MakeAction(operator string, seen []fields.Number, digest do.ID) {
	numbers := make([]string, len(seen))
	for i, n := range seen {
		numbers[i] = strconv.FormatUint(uint64(n), 10)
	}

	r.Sender = digest
	r.SenderHandler = actionPrefix + operator + seenPrefix + strings.Join(numbers, ",")
}

// IsAction reports whether an operator has sent the message.
func (r *Row) IsAction() bool {
	return r.Sender.Partition() == digestPartition && strings.HasPrefix(r.SenderHandler, actionPrefix)
}

// Operator returns who has sent an action.
func (r *Row) Operator() string {
	name, _, _ := strings.Cut(strings.TrimPrefix(r.SenderHandler, actionPrefix), seenPrefix)
	return name
}

// IsStale reports whether the target of an action has other values than its operator has seen. See Digest for value.
func (r *Row) IsStale(class *do.Class, value func(*do.Field) []byte) bool {
	_, numbers, _ := strings.Cut(r.SenderHandler, seenPrefix)

	var seen []fields.Number
	for text := range strings.SplitSeq(numbers, ",") {
		if n, err := strconv.ParseUint(text, 10, 32); err == nil {
			seen = append(seen, fields.Number(n))
		}
	}
	return Digest(class, seen, value) != r.Sender
}

// IsRefused reports whether the message is an action that will not be tried again. It does not go by State, which
// parking and an operator's retry reset.
func (r *Row) IsRefused() bool { return r.JSON() == "" && r.IsAction() }

// Refuse returns the write that ends an action without an effect. It removes the argument, so that a release which
// does not know actions cannot deliver it either. It fails if the row has changed since it was read.
func (r *Row) Refuse(state State, why string, now time.Time) *wire.DBSet {
	write := r.set(state, r.Tries+1, why, now.Add(RefusalLife))
	write.Fields = fields.Merge(write.Fields, fields.MapOf(fields.Pair{Number: FieldArgs, Value: Text("")}))
	return write
}

// Digest sums up the values of some state fields of an object, as an id that no object has. value returns nil for a
// field without one, which counts as its initial value.
func Digest(class *do.Class, numbers []fields.Number, value func(*do.Field) []byte) do.ID {
	sum := sha256.New()
	for _, n := range numbers {
		f := class.Field(n)
		if f == nil || f.Kind != do.FieldState {
			continue
		}

		v := value(f)
		if len(v) == 0 || fields.IsNil(v) {
			v = f.Initial()
		}
		if f.Type.Kind() == fields.KindTime { // a row may have fewer digits than its object in memory
			v = Time(readTime(v).Truncate(time.Microsecond))
		}
		fmt.Fprintf(sum, "%s=%x;", f.Name, f.Type.AppendCanonical(nil, v))
	}

	b := sum.Sum(nil)
	return do.NewID(digestPartition, int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint64(b[8:]))
}
