package conform

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

const (
	// leastRest is the rest that a daemon grants, less what a heartbeat may be late.
	leastRest = 3800 * time.Millisecond
	// oneExchange is how long a client may go on sending after a heartbeat without ending its rest.
	oneExchange = 200 * time.Millisecond
	// acknowledgedWithin is how long QUIC's acknowledgement may take on a busy machine. No heartbeat is due so soon.
	acknowledgedWithin = time.Second
)

// rests counts how many times in a row a client has rested.
type rests struct {
	spoke time.Time
	told  time.Time // when a UDP packet went to the client that it has not acknowledged
	count int
}

// tell notes that a UDP packet goes to the client.
func (r *rests) tell(now time.Time) { r.told = now }

// hear notes that the client has sent something. A rest counts from the heartbeat, and not from the acknowledgement of
// its pong, which comes later the busier the machine is.
func (r *rests) hear(now time.Time) {
	if now.Sub(r.told) < acknowledgedWithin {
		r.told = time.Time{}
		return
	}

	switch pause := now.Sub(r.spoke); {
	case r.spoke.IsZero():
	case pause >= leastRest:
		r.count++
	case pause > oneExchange:
		r.count = 0
	}
	r.spoke = now
}

// rests waits until the client has rested so many times in a row.
func (p *play) rests(ctx context.Context, args []string) error {
	want, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}

	return p.eventually(ctx, func(context.Context) error {
		n, count := p.world.relays[0], 0
		if n.locked(func() { count = n.rests.count }); count < want {
			return fmt.Errorf("the client has been silent for %v %d times in a row, want %d", leastRest, count, want)
		}
		return nil
	})
}
