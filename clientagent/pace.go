package clientagent

import (
	"math"
	"runtime"
	"time"
)

const (
	// flushMost is the default of AgentConfig.FlushMost. It is the tick of many games.
	flushMost = 40 * time.Millisecond
	// flushAtOnce is the number of frames per second and two cores up to which output is flushed at once. The machine
	// has time for a packet for each frame then.
	flushAtOnce = 26_000
	// latestAtOnce is the part of that number up to which latest values are flushed at once, too. Above it, sessions that
	// are owed nothing else wait for up to latestWait.
	latestAtOnce = 0.4
	latestWait   = 8 * time.Millisecond
	// flushPackets is the number of packets that an agent should write per second and two cores.
	flushPackets = 20_000
	// flushShort is the interval below which it should write a quarter fewer: there, that costs players about a millisecond.
	flushShort = 10 * time.Millisecond
	// flushFrames is the number of frames that a packet should carry on average. It costs more than that many.
	flushFrames = 4
	// flushLatest is the number of packets per second and two cores that may contain nothing but latest values. If even
	// the longest interval causes more, such sessions are skipped in some flushes.
	flushLatest = 25_000
	// turnsMost is the maximum number of flushes that latest values may have to wait.
	turnsMost = 3
	// flushLate is how late timers may fire on a machine that is not busy.
	flushLate = 2 * time.Millisecond
	// flushSlot is the least time between the flushes of two slots.
	flushSlot = 2 * time.Millisecond
	// paceWindow is the time over which the load is measured.
	paceWindow = 50 * time.Millisecond
)

// pace decides how long an agent gathers output before it flushes. With little output it does not wait at all, and with
// some more only latest values wait. Otherwise the interval limits the number of packets. It grows further when timers
// fire late, which means that the agent is behind.
type pace struct {
	most    time.Duration // longest interval
	atOnce  float64       // frames per second up to which output is flushed at once
	packets float64       // packets per second at most
	latest  float64       // packets per second with nothing but latest values

	due  time.Time     // when the next flush was planned; zero if it was not
	more time.Duration // least interval, because timers fired late

	gather time.Duration // interval that limits the number of packets
	began  time.Time     // beginning of the current window
	frames uint64        // frames before the window
	exempt uint64        // frames of ticks since then, which are never gathered
	rate   float64       // frames per second
	window uint64        // number of the window; stored in each session that was flushed in it
	active int           // sessions that were flushed in the window
	last   int           // sessions that were flushed in the last window
}

// newPace returns a pace for this machine. most may be 0, which means flushMost.
func newPace(most time.Duration) pace {
	if most <= 0 {
		most = flushMost
	}
	share := max(1, float64(runtime.GOMAXPROCS(0))/2)
	return pace{most: most, atOnce: flushAtOnce * share, packets: flushPackets * share, latest: flushLatest * share, window: 1}
}

// measure updates the load at the end of each window. frames is the number of frames so far. An agent that is late counts fewer frames and
// sessions than there are.
func (p *pace) measure(now time.Time, frames uint64, late bool) {
	passed := now.Sub(p.began)
	if passed < paceWindow {
		return
	}
	if passed > 2*time.Second {
		p.rate = 0 // the agent was idle, or has just started
	}
	if change := float64(frames-min(p.frames+p.exempt, frames))/passed.Seconds() - p.rate; change > 0 || !late {
		p.rate += change / 2
	}
	if gather := p.gatherFor(p.active, p.rate); gather > p.gather || !late {
		p.gather = gather
	}
	p.began, p.frames, p.exempt, p.last, p.active = now, frames, 0, p.active, 0
	p.window++
}

// gatherFor returns the interval at which so many sessions cause no more packets than they should.
func (p *pace) gatherFor(sessions int, rate float64) time.Duration {
	switch {
	case rate <= p.atOnce*latestAtOnce:
		return 0
	case rate <= p.atOnce:
		return latestWait
	}
	packets := min(p.packets, rate/flushFrames)
	interval := time.Duration(float64(sessions) / packets * float64(time.Second))
	if packets == p.packets {
		return max(interval, min(interval*4/3, flushShort))
	}
	return interval
}

// flushing counts a session that is flushed, once in each window. seen is the last result for that session.
func (p *pace) flushing(seen uint64) uint64 {
	if seen != p.window {
		p.active++
	}
	return p.window
}

// onlyLatest reports whether nothing but latest values is gathered. All other output is flushed at once then.
func (p *pace) onlyLatest() bool { return p.rate <= p.atOnce }

// interval returns how long output is gathered.
func (p *pace) interval() time.Duration { return min(max(p.gather, p.more), p.most) }

// step returns the number of slots and the time between their flushes. Over a long interval, the sessions are flushed
// in several parts, because writers that wake up at the same time wait for each other.
func (p *pace) step() (step time.Duration, slots int) {
	interval := p.interval()
	if slots = int(interval / flushSlot); slots < 2 || p.onlyLatest() {
		return interval, 1
	}
	return interval / time.Duration(slots), slots
}

// turns returns in how many flushes a session with nothing but latest values gets them once. Values wait only if that
// makes packets fewer, which it does if the packets carry several frames already.
func (p *pace) turns() int {
	interval := p.interval()
	if p.gather <= interval {
		return 1
	}
	packets := float64(p.last) / interval.Seconds()
	return max(1, int(min(math.Ceil(packets/p.latest), p.rate/packets, turnsMost)))
}

// flushed notes a flush, and how late it was.
func (p *pace) flushed(now time.Time) {
	if !p.due.IsZero() && now.Sub(p.due) > flushLate {
		p.more = min(2*p.more+flushLate, p.most)
	} else if p.more -= p.more / 8; p.more < flushLate/8 {
		p.more = 0
	}
	p.due = time.Time{}
}
