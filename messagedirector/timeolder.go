package messagedirector

import (
	"math"
	"time"

	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/messagedirector/worldtime"
	"github.com/otpd/otpd/wire"
)

// A process of release 0.6 or earlier follows its wall clock at once, and tells its time only in its hello. After a
// jump nobody knows what a deadline means to it, so calls to and from it travel without one. Their callers still stop
// waiting in time.

// compareClocks checks the time in the hello of a peer.
func (p *peer) compareClocks(theirs int64, now time.Time) {
	ahead := time.Duration(theirs - now.UnixNano())
	if theirs != 0 && ahead.Abs() > worldtime.Tolerance {
		p.doubtClock("ahead", ahead.Round(time.Millisecond))
	}
}

// noteClock takes new vitals of any node, whose machine an older process may share. Called under the director's mu.
func (n *Node) noteClock(was, is registry.Vitals) {
	if is.ClockAhead == was.ClockAhead && is.ClockJumps == was.ClockJumps {
		return
	}
	for _, p := range n.peers {
		p.doubtClock()
	}
}

func (p *peer) doubtClock(attrs ...any) {
	if p.sharesTime || p.otherTime.Load() {
		return
	}

	p.otherTime.Store(true)
	p.bus.log.Warn("clocks differ, or have jumped, and a process of an earlier release does not take the "+
		"world's time: synchronize the clocks, then restart it", append(attrs, "node", p.id, "name", p.name)...)
}

// liftDeadlines removes the deadlines from messages to or from a peer with another time. Bodies are shared with other
// receivers, so it replaces them.
func (p *peer) liftDeadlines(messages []wire.Message) {
	if !p.otherTime.Load() {
		return
	}

	for i := range messages {
		switch b := messages[i].Body.(type) {
		case *wire.Call:
			call := *b
			call.Deadline = 0
			messages[i].Body = &call
		case *wire.HTTPRequest:
			request := *b
			request.Deadline = math.MaxInt64
			messages[i].Body = &request
		}
	}
}
