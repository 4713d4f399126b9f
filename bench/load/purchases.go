//go:build linux

package load

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// purchase is an open loop: random players call at random moments, Config.Rate times a second in all. Latency is from
// the write of a call to the read of its answer.
func (r *run) purchase(ctx context.Context) (Result, error) {
	open := map[uint32]time.Duration{} // when the calls were sent
	replied := func(f *wire.ClientReply, at time.Duration) {
		if sent := open[f.Call]; sent >= r.from {
			r.latency = append(r.latency, at-sent)
			r.deliveries++
		}
		delete(open, f.Call)
	}

	r.mu.Lock()
	for _, p := range r.players {
		p.session.replied = replied
	}
	r.mu.Unlock()

	var a usage
	random, due := rand.New(rand.NewPCG(1, 2)), r.begin
	buy := call(enterCall, r.field("Customer", "Buy"), fields.AppendInt(nil, 1))
	done, err := r.until(ctx, r.to+settleTime, func() bool {
		now := r.now()
		if a.at == 0 && now >= r.from {
			r.Measuring()
			a = r.usage()
		}

		for due <= now && due < r.to {
			s := r.players[random.IntN(len(r.players))].session
			buy.Call++
			buy.Ref = wire.AliasRef(s.own)
			open[buy.Call] = now
			s.say(s.stream, buy)
			due += time.Duration(random.ExpFloat64() * float64(time.Second) / float64(r.Rate))
		}
		return now >= r.to && len(open) == 0
	})
	if err == nil && !done {
		err = errors.New("some calls were not answered")
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	result := r.result(a, r.usage(), len(r.latency))
	result.Came, result.Others = 1, 0 // PostgreSQL is among the others
	return result, err
}
