package clientagent

import (
	"fmt"

	"github.com/otpd/otpd/wire"
)

// A connection's backlog is the output that waits for its client. Above Config.Backlog the session is paused (pause.go), and its whole view
// is sent again later. So output that says nothing about whether the client keeps up must not count: the entries of what it is to see, and
// single large frames. Otherwise a view that is large enough would pause its session each time that it is sent.
//
// Such output counts in an allowance instead. Each allowance is bounded, by the size of the session's view or by a constant.

const (
	// mustHear is how many bytes may wait on a paused connection in addition to Backlog. They are refusals, calls, owned objects, and
	// objects that left.
	mustHear = 1 << 20
	// largeFrame is the size from which a frame is large.
	largeFrame = 256 << 10
	// largeMost is how many bytes of large frames may wait before the next one counts as backlog.
	largeMost = 4 << 20
)

// allowances have the output of a connection that is no backlog.
type allowances struct {
	loading  allowance // entries from openings
	repaired allowance // entries from repairs, and what a client that returns has missed
	entered  allowance // entries of large or watched objects that came otherwise
	large    allowance // other large frames
}

func (a *allowances) sum() int {
	return a.loading.bytes + a.repaired.bytes + a.entered.bytes + a.large.bytes
}

// allowance counts one kind of output that is no backlog.
type allowance struct {
	bytes  int // not known to be written
	before int // bytes from before the last round; see again
}

// again begins a new round, for example when the session closes an interest. Until the output of the last round is
// written, new output counts as backlog. This keeps a client from opening and closing interests again and again without
// reading.
func (a *allowance) again() { a.before = a.bytes }

// written takes up to n bytes off, and returns the rest.
func (a *allowance) written(n int) (rest int) {
	own := min(n, a.bytes)
	a.bytes, a.before = a.bytes-own, max(0, a.before-own)
	return n - own
}

// grew is told of each n bytes that are appended to the stream, before markDirty.
func (c *connection) grew(n int) {
	if c.charged != nil || n >= largeFrame {
		c.exempt(n)
	}
}

func (c *connection) exempt(n int) {
	switch {
	case c.charged != nil && c.charged.before == 0:
		c.allow(c.charged, n)
	case n >= largeFrame && c.large.bytes < largeMost:
		c.allow(&c.large, n)
	}
}

// allow excludes n bytes from the backlog, unless output of the last round is left in a.
func (c *connection) allow(a *allowance, n int) {
	if a.before == 0 {
		a.bytes += n
		c.allowed = max(c.allowed, c.sum())
	}
}

// written notes that the oldest n bytes were written, and that left bytes still wait. Updates may take the room that entries have had: they
// pile up while a slow client reads a large view, and it catches up with them if its link is fast enough for them at all.
func (c *connection) written(n, left int) {
	if c.allowed > 0 {
		c.large.written(c.entered.written(c.repaired.written(c.loading.written(n))))
		c.allowed = max(c.sum(), min(c.allowed, left))
	}
}

// overflow pauses a connection. If it is paused already, the session ends (reason 346).
func (c *connection) overflow(waits int) {
	switch {
	case !c.paused:
		c.pause()
	case waits > c.output.cfg.Backlog+mustHear:
		c.session.eject(wire.ReasonSlow, fmt.Sprintf("the client is not reading: more than %d bytes are waiting", c.output.cfg.Backlog+mustHear))
	}
}
