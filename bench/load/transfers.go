//go:build linux

package load

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

const (
	// InFlight is how many transfers each connection keeps open.
	InFlight = 40
	// callsMost is how many calls a connection makes in a second: an agent ejects a client above 1,000 frames.
	callsMost  = 950
	settleTime = 30 * time.Second
)

// caller is a connection that transfers.
type caller struct {
	*session
	next uint32
	open map[uint32]time.Duration // when the calls were sent
}

// transfer is a closed loop: latency is from the write of a call to the read of its answer. Answers come in bursts, so the measured
// time ends with the last of them. Then the game compares the rows with its memory.
func (r *run) transfer(ctx context.Context) (Result, error) {
	var callers []*caller
	open := 0
	r.mu.Lock()
	for _, p := range r.players {
		c := &caller{session: p.session, next: enterCall + 1, open: map[uint32]time.Duration{}}
		c.replied = func(f *wire.ClientReply, at time.Duration) {
			if ok, _, _ := fields.ReadBool(f.Result); !ok {
				r.fail("a transfer was declined, or the rows do not add up")
			}
			if at >= r.from {
				r.latency = append(r.latency, at-c.open[f.Call])
				r.deliveries++
			}
			delete(c.open, f.Call)
			open--
		}
		callers = append(callers, c)
	}
	r.mu.Unlock()
	var a usage
	var result Result
	audited, transfer := false, r.field("Gate", "Transfer")
	done, err := r.until(ctx, r.to+settleTime, func() bool {
		now := r.now()
		if a.at == 0 && now >= r.from {
			r.Measuring()
			a = r.usage()
		}
		switch {
		case now < r.to:
			for _, c := range callers {
				open += c.fill(transfer, now)
			}
		case open == 0 && !audited:
			result, audited, open = r.result(a, r.usage(), len(r.latency)), true, 1
			c := callers[0]
			c.say(c.stream, call(c.next, r.field("Gate", "Audit"), fields.AppendBool(nil, true)))
		}
		return audited && open == 0
	})
	if err == nil && !done {
		err = errors.New("some calls were not answered")
	}
	result.Came, result.Others = 1, 0 // PostgreSQL is among the others
	return result, err
}

// fill sends transfers until InFlight are open, and returns how many.
func (c *caller) fill(transfer fields.Number, now time.Duration) (n int) {
	r := c.r
	var args [24]byte
	out := r.scratch[:0]
	for allowed := InFlight + callsMost*(now-r.begin).Seconds(); len(c.open) < InFlight && float64(c.next) < allowed; c.next++ {
		from := rand.IntN(world.Accounts)
		if r.Hot {
			from = 0
		}
		to := (from + 1 + rand.IntN(world.Accounts-1)) % world.Accounts
		if rand.IntN(2) == 0 {
			from, to = to, from
		}
		order := fields.AppendUint(fields.AppendUint(fields.AppendArrayHeader(args[:0], 3), uint64(from)), uint64(to))
		out = wire.AppendFrame(out, call(c.next, transfer, fields.AppendInt(order, 1+rand.Int64N(100))))
		c.open[c.next] = now
		n++
	}
	if r.scratch = out; n > 0 {
		c.stream(out)
	}
	return n
}
