package clientagent

import (
	"cmp"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// An agent that receives many inputs works in beats: it reads all clients at once, so that agent, State and AI wake up
// once for hundreds of inputs. This file decides when, and reading.go does the reading. There are two kinds of games.
//
// A game that takes its inputs in a tick says when that is due (wire.Phase). The agent reads just before each part of
// the tick. Output leaves with the tick, as it does without a beat.
//
// For a game that has a handler for each input, the agent reads once in an input's period, waits for the steps that
// these inputs cause, and then writes once to each session. Latest values, entries, leaves and acknowledgements are
// held for that write. Events and answers are not.
//
// Beats fall on multiples of their period by the wall clock, so all agents have them together.

const (
	// DefaultBeatAbove is the Config.BeatAbove of a daemon's agent.
	DefaultBeatAbove = 2000
	// MinBeat and MaxBeat limit Config.Beat. Clients repeat a latest value that is not acknowledged after 200 ms.
	MinBeat, MaxBeat = 5 * time.Millisecond, 100 * time.Millisecond
)

// Times of the beat, in nanoseconds.
const (
	// beatWindow is the time over which inputs are counted.
	beatWindow = int64(250e6)
	// autoBeatMost is the longest period unless Config.Beat sets one.
	autoBeatMost = int64(50e6)
	// loopSilence is how long a game loop counts after its last tick that changed something.
	loopSilence = int64(1e9)
	// loopTolerance is how far apart the parts of two game loops may be due and still share their beats.
	loopTolerance = int64(200e3)
)

// maxLoops limits the game loops that get beats of their own. Inputs for further ones are read at those beats.
const maxLoops = 16

// beat is the State's part of working in beats.
type beat struct {
	period int64 // the longest time between two beats; 0: there are none
	holds  bool  // output waits for the steps of a beat
	due    bool  // the held output leaves with the next wire.Flush with Ticked

	windowAt int64   // when the present window began
	inputs   int     // in that window
	fastest  float64 // the highest rate of their fields

	loops []inputLoop

	awaited []awaitedStep
	arrived int   // so many at the front of awaited are known to have come
	since   int64 // when the first awaited input was forwarded; if there is none, when the first output was held
	held    []*connection
}

// inputLoop is the timetable of a game loop that takes inputs.
type inputLoop struct {
	due, step int64 // a part is due at due plus each multiple of step
	heard     int64
}

// awaitedStep is an object whose input was forwarded, with the version and the count of steps that it had then.
type awaitedStep struct {
	o       *object
	version do.Version
	shown   uint16
}

func (a *awaitedStep) arrived() bool {
	if a.o.route != nil { // its version's M also rises when earlier steps are stored
		return a.o.steps.shown != a.shown || a.o.version.N != a.version.N
	}
	return a.o.steps.shown != a.shown || a.o.version != a.version
}

// noteInput counts an input that is being forwarded, and waits for its step.
func (b *beat) noteInput(o *object, f *do.Field, now int64) {
	b.inputs++
	b.fastest = max(b.fastest, f.Rate)
	if !b.holds {
		return
	}

	if len(b.awaited) == 0 {
		b.since = now
	}
	b.awaited = append(b.awaited, awaitedStep{o, o.version, o.steps.shown})
}

// noteTick learns the timetable of a game loop, if that takes inputs.
func (b *beat) noteTick(phase wire.Phase, now int64) {
	if phase.Due == 0 || phase.Step == 0 {
		return
	}

	loop := inputLoop{due: phase.Due, step: int64(phase.Step), heard: now}
	for i, known := range b.loops {
		if known.step == loop.step && known.after(loop.due-loopTolerance) <= loop.due+loopTolerance {
			b.loops[i] = loop
			return
		}
	}
	if len(b.loops) < maxLoops {
		b.loops = append(b.loops, loop)
	}
}

// after returns when the first part is due that is later than t.
func (l inputLoop) after(t int64) int64 {
	past := (t - l.due) % l.step
	if past < 0 {
		past += l.step
	}
	return t - past + l.step
}

// next returns the time of the beat that follows one at last. Inputs need lead to get from their sockets to the game.
func (b *beat) next(last, lead int64) int64 {
	if len(b.loops) == 0 {
		return inputLoop{step: b.period}.after(last)
	}

	next := b.loops[0].after(last + lead)
	for _, l := range b.loops[1:] {
		next = min(next, l.after(last+lead))
	}
	return min(next-lead, last+b.period)
}

// tick starts and stops the beat, and ends a wait for steps that has lasted long enough.
func (b *beat) tick(cfg *Config, now int64) {
	if now-b.windowAt >= beatWindow {
		b.measure(cfg, now)
	}

	if !b.due && len(b.awaited)+len(b.held) > 0 {
		b.due = !b.holds || b.waitedEnough(now)
	}
}

// measure ends a window, and decides about the next one.
func (b *beat) measure(cfg *Config, now int64) {
	rate := float64(b.inputs) / time.Duration(now-b.windowAt).Seconds()
	limit := float64(cfg.BeatAbove) / float64(max(cfg.Workers, 1))
	if b.period != 0 {
		limit /= 2 // a window has a beat more or less, and a load near the limit must not switch back and forth
	}
	b.loops = slices.DeleteFunc(b.loops, func(l inputLoop) bool { return now-l.heard > loopSilence })

	switch {
	case cfg.BeatAbove == 0 || rate <= limit:
		b.period = 0
	case len(b.loops) > 0:
		b.period = cmp.Or(int64(cfg.Beat), autoBeatMost)
	default:
		b.period = cmp.Or(int64(cfg.Beat), min(int64(1e9/b.fastest), autoBeatMost))
	}
	b.holds = b.period != 0 && len(b.loops) == 0

	b.windowAt = now
	b.inputs = 0
	b.fastest = 0
}

// checkSteps ends the wait as soon as all steps have come. It is called after each Step.
func (b *beat) checkSteps() {
	for b.arrived < len(b.awaited) && b.awaited[b.arrived].arrived() {
		b.arrived++
		b.due = b.due || b.arrived == len(b.awaited)
	}
}

// waitedEnough reports whether the held output should leave without the missing steps. Some never come in time: an
// input may be ahead of its rate, or its AI may be busy. The fewer are missing, the sooner the other players stop
// waiting: after a tenth of the period for one in a hundred, and after the whole period for nearly all.
func (b *beat) waitedEnough(now int64) bool {
	waited := float64(now-b.since) / float64(b.period)
	if len(b.awaited) == 0 {
		return waited >= 1
	}

	tolerated := int(waited * waited * float64(len(b.awaited)))
	if waited < 2 {
		// If no step has come, the game is behind. Writing mere acknowledgements to all would take its processor away.
		tolerated = min(tolerated, len(b.awaited)-1)
	}
	for i := b.arrived; i < len(b.awaited) && tolerated >= 0; i++ {
		if !b.awaited[i].arrived() {
			tolerated--
		}
	}
	return tolerated >= 0
}

// hold has a connection flushed when the steps of a beat have come.
func (b *beat) hold(c *connection) {
	if c.inBeat {
		return
	}

	if len(b.awaited)+len(b.held) == 0 {
		b.since = c.output.now
	}
	c.inBeat = true
	b.held = append(b.held, c)
}

// release schedules the held connections, and ends the wait.
func (b *beat) release() {
	for _, c := range b.held {
		c.inBeat = false
		if !c.closed {
			c.schedule()
		}
	}

	b.held = slices.Delete(b.held, 0, len(b.held))
	b.awaited = slices.Delete(b.awaited, 0, len(b.awaited))
	b.arrived = 0
	b.due = false
}
