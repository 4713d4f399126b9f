package repository

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// A row that was read or inserted, and the result of Remote, look like objects, but nothing saves their fields. A handler that pays into
// such a copy takes the gold from its own object and gives it to nobody. Dev mode reports that.

// handlerCopy is a copy that a handler holds, with the values that it had.
type handlerCopy struct {
	in     *do.Instance
	advice string
	values []fields.Pair
}

// maxCopies is how many copies of one handler are compared: the newest.
const maxCopies = 128

// NoteCopy has a copy compared when the running handler ends, in dev mode. advice says what it is, and what to do instead.
func (s *State) NoteCopy(in *do.Instance, advice string) {
	a := s.running()
	if !s.Config.Dev || a == nil {
		return
	}
	s.ForgetCopy(in)
	c := handlerCopy{in: in, advice: advice}
	for _, f := range in.Object().Class().Fields() {
		if value, ok := in.Value(f.Number); ok {
			c.values = append(c.values, fields.Pair{Number: f.Number, Value: bytes.Clone(value)})
		}
	}
	a.copies = append(a.copies[max(0, len(a.copies)+1-maxCopies):], c)
}

// ForgetCopy reverts NoteCopy, for a copy whose values the handler writes.
func (s *State) ForgetCopy(in *do.Instance) {
	if a := s.running(); a != nil {
		a.copies = slices.DeleteFunc(a.copies, func(c handlerCopy) bool { return c.in.Object() == in.Object() })
	}
}

// reportChangedCopy reports the first changed copy of a handler that has other changes. A handler that changes nothing else may
// well use a copy as scratch space.
func (a *Activity) reportChangedCopy() {
	if len(a.ops) == 0 && !a.wrote {
		return
	}
	for _, c := range a.copies {
		x := c.in.Object()
		if o := a.s.Objects[x.ID()]; o != nil && o.Instance != nil && o.Instance.Object() == x {
			continue // it was created since
		}
		for _, before := range c.values {
			if now, _ := c.in.Value(before.Number); !bytes.Equal(now, before.Value) {
				a.s.Report(fmt.Errorf("repository: %s has set %s.%s of a copy, so that change is lost while its others are saved: %s",
					a.name(), x.Class(), x.Class().Field(before.Number).Name, c.advice))
				return
			}
		}
	}
}
