package scenario

import (
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// number returns a numeric argument, or 0 if there is none.
func (c *Command) number(name string) uint32 {
	text, _ := c.Get(name)
	n, _ := strconv.ParseUint(text, 10, 32)
	return uint32(n)
}

// step completes the message of the command step, and returns its recipient. The step builds on version n of the
// object that its State has created as number life.
func (w *World) step(b *wire.Steps, cmd *Command) (do.Channel, error) {
	const firstEpoch = 1 << 32

	id := w.ID(cmd.Word(0))
	set, _, err := w.values(cmd, id, "from", "at", "life", "n", "serial")
	if err != nil {
		return do.Channel{}, err
	}

	version := do.Version{Inc: firstEpoch + do.Incarnation(cmd.number("life")), N: cmd.number("n")}
	b.Steps = []wire.Step{{DO: id, Version: version, Fields: set, Serial: uint16(cmd.number("serial"))}}

	text, _ := cmd.Get("at")
	at, err := w.Location(text)
	return do.At(at), err
}
