package clientagent

import (
	"cmp"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// env is what the parts of a State share: the configuration, the current Step, and the counters.
type env struct {
	cfg      Config
	self     do.Channel // where replies to the agent's own requests go
	now      int64      // Unix nanoseconds, from the last Tick
	seq      uint64     // number of the current Step
	stamp    wire.Stamp // of its message
	out      *wire.Outbox
	contexts uint32     // last context that was used
	closing  []*session // sessions that were ejected or dropped in this Step
	loaded   []*session // sessions from another agent for which an interest was loaded in this Step
	stats    Stats
	wills    wills
	hooks    hooks // what the game wants to hear of sessions

	beforeDecode func(b []byte) // hook for tests; may be nil

	needed map[do.Channel]int // number of users of each channel that the agent is subscribed to
}

// control sends a message to the director, which handles it at this place in the outbox.
func (e *env) control(b wire.Body) {
	e.out.SendTo(do.Control(do.RoleDirector), e.self, b)
}

// need counts a user of c, and reports whether it is the first. Then the agent has to subscribe to c.
func (e *env) need(c do.Channel) (first bool) {
	e.needed[c]++
	return e.needed[c] == 1
}

// listen counts a user of each channel, and subscribes to them.
func (e *env) listen(channels ...do.Channel) {
	for _, c := range channels {
		e.need(c)
	}
	e.control(&wire.AddChannels{Channels: channels})
}

// unlisten removes a user of each channel, and unsubscribes from channels without users.
func (e *env) unlisten(channels ...do.Channel) {
	var silent []do.Channel
	for _, c := range channels {
		if e.needed[c]--; e.needed[c] == 0 {
			delete(e.needed, c)
			silent = append(silent, c)
		}
	}
	if len(silent) > 0 {
		e.control(&wire.RemoveChannels{Channels: silent})
	}
}

// context returns a new context for a request of the agent's own.
func (e *env) context() uint32 {
	e.contexts++
	e.contexts = cmp.Or(e.contexts, 1)
	return e.contexts
}
