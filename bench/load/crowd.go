//go:build linux

package load

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// observers is how many players of a wedding keep track of every mover, and make calls.
const observers = 10

// appendWalkerStick appends a player's n-th input for bench/crowd. At a wedding it leads round a circle.
//
// Otherwise a player's way has legs of one to three seconds. It stands for a fifth of them, and walks half of the
// others in a curve. Every second leg leads back, so that the crowd stays together. It jumps every five seconds.
func (r *run) appendWalkerStick(b []byte, p *player, n int) []byte {
	v, jump := r.state(p, n), false

	if r.Workload == world.Walk {
		length := 10 + p.i%21
		leg, seconds := (n+p.i)/length, float64((n+p.i)%length)*r.sendEvery.Seconds()
		choice := rand.NewPCG(uint64(p.i), uint64(leg/2)).Uint64()

		heading := float64(choice>>32) + float64(leg)*math.Pi + float64(choice&1)*seconds
		sin, cos := math.Sincos(heading)
		v.X, v.Y = float32(3*cos), float32(3*sin)
		if choice%5 == 0 {
			v.X, v.Y = 0, 0
		}
		jump = (n+7*p.i)%50 == 0
	}

	b = fields.AppendArrayHeader(b, 3)
	b = fields.AppendFloat32(fields.AppendFloat32(b, v.X), v.Y)
	return fields.AppendBool(b, jump)
}

// observer measures how fresh one player's view of a wedding is.
type observer struct {
	movers map[uint32]sighting // by alias

	// Of the measured time.
	oldest     time.Duration // the longest time without a value of a mover
	nearValues int
	nearTime   time.Duration // the sum of the gaps before these
	calls      int
	answers    []time.Duration
}

// sighting is the last value of a mover.
type sighting struct {
	at   time.Duration
	x, y int64 // centimetres
}

func (r *run) measures(at time.Duration) bool { return at >= r.from && at < r.to }

// observe makes the player an observer, who makes a call with each input.
func (s *session) observe() {
	o := &observer{movers: map[uint32]sighting{}}
	s.observer = o

	sendInput, echo := s.p.send, s.r.field("Gate", "Echo")
	s.p.send = func(n int) {
		sendInput(n)
		s.say(s.stream, call(enterCall+uint32(n), echo, fields.AppendInt(nil, 0)))
		if s.r.measures(s.r.due(s.p, n)) {
			o.calls++
		}
	}

	s.replied = func(f *wire.ClientReply, at time.Duration) {
		if due := s.r.due(s.p, int(f.Call-enterCall)); s.r.measures(due) {
			o.answers = append(o.answers, at-due)
		}
	}
}

// sight notes a mover's new Body.
func (s *session) sight(f *wire.ClientLatest, at time.Duration) {
	if at >= s.r.to {
		return
	}

	// The decoder has checked the value.
	_, rest, _ := fields.ReadArrayHeader(f.Value)
	x, rest, _ := fields.ReadInt(rest)
	y, _, _ := fields.ReadInt(rest)

	o := s.observer
	last, own := o.movers[f.Alias], o.movers[s.own]
	o.movers[f.Alias] = sighting{at, x, y}
	if at < s.r.from {
		return
	}

	gap := at - max(last.at, s.r.begin)
	o.oldest = max(o.oldest, gap)

	// Within this distance a mover is in one of the nine nearest cells, wherever the player is in its own.
	ground := world.Ground()
	near := int64(100 * (ground.Cell - 2*ground.Hysteresis))
	if f.Alias != s.own && max(last.x-own.x, own.x-last.x, last.y-own.y, own.y-last.y) < near {
		o.nearValues++
		o.nearTime += gap
	}
}

// addObservations adds what the observers of a wedding have measured.
func (r *run) addObservations(x *Result) {
	var all observer
	complete := true

	for _, p := range r.players[:min(observers, len(r.players))] {
		o := p.session.observer
		complete = complete && len(o.movers) >= world.Movers
		for _, last := range o.movers {
			all.oldest = max(all.oldest, o.oldest, r.to-last.at)
		}

		all.nearValues += o.nearValues
		all.nearTime += o.nearTime
		all.calls += o.calls
		all.answers = append(all.answers, o.answers...)
	}

	slices.Sort(all.answers)
	x.CallP99 = quantile(all.answers, 0.99, all.calls)
	x.NearRate = float64(all.nearValues) / all.nearTime.Seconds()
	x.Oldest = all.oldest.Seconds() * 1e3
	if !complete {
		x.Oldest = math.Inf(1)
	}
}
