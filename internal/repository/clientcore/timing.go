package clientcore

import (
	"github.com/otpd/otpd/wire"
)

// KnowsIntervals reports whether the agent tells the intervals of all objects.
func (c *Client) KnowsIntervals() bool { return c.knowsIntervals }

func (c *Client) receiveIntervals(f *wire.ClientIntervals) {
	c.knowsIntervals = f.Complete
	for _, alias := range f.Aliases {
		if o := c.byAlias[alias]; o != nil {
			o.Timing.Interval = f.Interval
		}
	}
}

func (c *Client) receiveInputsWait(f *wire.ClientInputsWait) {
	if o := c.byAlias[f.Alias]; o != nil {
		o.Timing.Wait = f.Wait
		o.Timing.WaitAt = c.Now()
	}
}
