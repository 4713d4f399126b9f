package sim

import "github.com/otpd/otpd/internal/agenda"

// Times of the simulation, nanoseconds.
const (
	ms     = int64(1e6)
	second = int64(1e9)
	// epoch is when a simulation begins: any time that is not zero.
	epoch = 1_700_000_000 * second
)

// event is something that happens at a time. Events of one time happen in the order in which they were made.
type event struct {
	agenda.Entry
	do   func()
	lost bool // it does not happen
}

// calendar has the present time and the events to come.
type calendar struct {
	now    int64
	events agenda.List[*event]
}

// at books f for a time, which is never in the past.
func (c *calendar) at(t int64, f func()) *event {
	e := &event{do: f}
	c.events.Add(max(t, c.now), e)
	return e
}

// after books f for later.
func (c *calendar) after(d int64, f func()) *event { return c.at(c.now+d, f) }

// step lets the next event happen.
func (c *calendar) step() {
	e := c.events.First()
	c.events.Remove(e)
	c.now = c.events.At(e)
	if !e.lost {
		e.do()
	}
}
