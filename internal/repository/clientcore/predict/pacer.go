package predict

import (
	"math"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/clientcore"
)

const (
	// longestFrame is the most time that Due makes up for.
	longestFrame = 250 * time.Millisecond
	// queueTime is over how long the client leaves out the steps that the AI says are queued there.
	queueTime = 1250 * time.Millisecond
	// inputSlack is how much longer than a round trip inputs may stay unconfirmed. Beyond that they wait in an AI that
	// is too old to say so, and the client slows down to catchUpPace until they are gone.
	inputSlack  = 200 * time.Millisecond
	catchUpPace = 0.9
	// resendInputs is after how long unconfirmed inputs are sent again without a new one. The last send may have been
	// refused.
	resendInputs = time.Second
	// leastSendRate keeps inputs well within the time by which an AI lets them be late.
	leastSendRate = 5
)

// Pacer says when the inputs of a Queue are due. Its times are those of the client's loop.
type Pacer struct {
	SendRate float64 // packets per second; 0: each input is sent at once

	client *clientcore.Client
	object do.ID
	queue  *Queue

	credit float64 // steps that are due as of at; the fraction is how far the game is into the last one
	at     int64
	sent   int64 // when inputs were last sent, or when the first one came that is not sent yet
}

// NewPacer returns a Pacer whose first input is due at once.
func NewPacer(c *clientcore.Client, object do.ID, q *Queue, now int64) *Pacer {
	return &Pacer{client: c, object: object, queue: q, credit: 1, at: now}
}

// Due returns how many inputs the rate allows now, and sends those that have waited for too long.
func (p *Pacer) Due(now int64) int {
	if p.credit >= 1 {
		p.credit = 1
	} else {
		p.credit = p.Steps(now)
	}
	p.at = now
	if !p.client.Owns(p.object) {
		return 0
	}

	patience := resendInputs
	if p.queue.Unsent() > 0 {
		patience = time.Duration(float64(p.PacketSize()) / p.queue.Rate() * float64(time.Second))
	}
	if len(p.queue.unused) > 0 && now-p.sent >= int64(patience) {
		p.sent = now
		_ = p.queue.Send() // the next input reports what is wrong
	}
	return min(int(p.credit+1e-6), p.queue.Room())
}

// Pushed is called after each input that the queue has taken.
func (p *Pacer) Pushed(now int64) {
	if p.queue.Unsent() <= 1 {
		p.sent = now
	}
	p.credit = max(0, p.credit-1)
}

// PacketSize returns how many new inputs a packet has.
func (p *Pacer) PacketSize() int {
	if p.SendRate > 0 && p.client.Owns(p.object) { // otherwise sending has an error to return
		rate := p.queue.Rate()
		return max(1, int(min(math.Ceil(rate/p.SendRate), rate/leastSendRate)))
	}
	return 1
}

// Steps returns the time since the last input was due, in steps.
func (p *Pacer) Steps(now int64) float64 {
	return p.credit + min(time.Duration(max(0, now-p.at)), longestFrame).Seconds()*p.queue.Rate()*p.pace(now)
}

// pace returns the share of the rate at which steps are due. It is below 1 while inputs are queued in the AI.
func (p *Pacer) pace(now int64) float64 {
	if o := p.client.Objects[p.object]; o != nil && o.Timing.Wait > 0 && now-o.Timing.WaitAt < int64(queueTime) {
		return 1 - min(1, float64(o.Timing.Wait)/float64(queueTime.Milliseconds()))
	}

	clock := p.client.Clock()
	rtt, ok := clock.RoundTrip()
	if ok && float64(len(p.queue.unused)-p.PacketSize()) > (time.Duration(rtt)+inputSlack).Seconds()*p.queue.Rate() {
		return catchUpPace
	}
	return 1
}
