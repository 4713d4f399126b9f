// The core of the timeline: which server time is drawn, and which objects exist then. It reads no clock and knows no
// schema. The conformance suite compares it with Go's internal/repository/clientcore/playback. All times are milliseconds.

import { Gauge, clamp, type Reading } from './gauge.js'
import { Track, rareFrom, type Launch, type Sample } from './track.js'

/** The drawn time runs faster or slower by its error divided by slewTime, but within minSlew and maxSlew. */
const slewTime = 400
const minSlew = 0.02
const maxSlew = 0.5
/** The error beyond which the drawn time is set instead. */
const clockJump = 1000
/** How far back a frame can still show the last position of an object. */
const longestFrame = 100
/** After how long a queue counts as overdue. */
const neglect = 2000

/** Something that happens when its moment is drawn, and not before the cues ahead of it. */
interface Cue {
  at: number
  /** An earlier frame must have drawn this time. */
  after: number
  /** By the local clock. */
  queued: number
  run(): void
}

export class Playback {
  now = 0
  delay = 0
  /** What is drawn, in the order of appearance. */
  tracks: Track[] = []

  private started = false
  private local = 0
  private keys = 0
  private gauge = new Gauge()
  private queue: Cue[] = []
  /** They have entered, and wait in the queue. */
  private coming: Track[] = []

  advance(c: Reading): void {
    const elapsed = c.local - this.local
    const before = this.now
    this.advanceTime(c, elapsed)
    const previous = Math.max(before, this.now - longestFrame)

    // Cues that are added meanwhile wait for the next frame.
    for (let n = this.queue.length; n > 0 && this.queue.length; n--) {
      const next = this.queue[0]!
      if ((next.at > this.now || next.after > previous) && !this.overdue(c)) break
      this.queue.shift()
      next.run()
    }

    for (const t of this.tracks) t.advance(c, this.now, elapsed)
    this.tracks = this.tracks.filter(t => !t.ended)
  }

  /** Whether the game has stopped drawing. The caller then calls `advance`, which bounds the queue. */
  overdue(c: Reading): boolean {
    return this.queue.length > 0 && c.local - this.queue[0]!.queued > neglect
  }

  later(c: Reading, run: () => void, after = 0): void {
    this.queue.push({ at: this.moment(c), after, queued: c.local, run })
  }

  /** Starts the track of an object, or continues the one that `launch` has returned for it. */
  enter(c: Reading, parent: string, s: Sample, launched?: Track): Track {
    const t = launched ?? new Track(++this.keys, parent)
    t.begin(this.now, parent, this.dated(c, s))
    if (launched) return t

    this.coming.push(t)
    this.later(c, () => this.tracks.push(this.coming.shift()!))
    return t
  }

  add(c: Reading, t: Track, sample: Sample): void {
    const s = this.dated(c, sample)
    const gap = s.at - t.newest.at
    if (gap > 0 && t.undecided) t.chooseFlight(this.now, s, this.tracks)
    t.add(c, this.now, s)

    if (gap > 0 && gap <= rareFrom && t.measured > 0) this.gauge.add(c, c.server - s.at, t.measured)
  }

  /** Ends a track, once its last position has been drawn. */
  leave(c: Reading, t: Track): void {
    t.left = true
    if (!t.fliesAlone) this.later(c, () => (t.ended = true), t.newest.at)
  }

  /** Draws a projectile before the server has made it. */
  launch(c: Reading, parent: string, launch: Launch): Track {
    if (!this.started) this.advanceTime(c, 0)

    const t = new Track(++this.keys, parent)
    t.launch(c, launch, this.tracks)
    this.tracks.push(t)
    return t
  }

  private advanceTime(c: Reading, elapsed: number): void {
    const wanted = c.server - this.gauge.delay(c)
    const off = wanted - (this.now + elapsed)

    if (this.started && Math.abs(off) <= clockJump) {
      const limit = elapsed * clamp(Math.abs(off) / slewTime, minSlew, maxSlew)
      this.now += elapsed + clamp(off, -limit, limit)
    } else {
      if (this.started && off < 0) this.forgetTimes()
      this.now = wanted
    }

    this.started = true
    this.local = c.local
    this.delay = c.server - this.now
  }

  /** Makes everything due, because the server's clock was set back. */
  private forgetTimes(): void {
    for (const cue of this.queue) Object.assign(cue, { at: 0, after: 0 })
    for (const t of [...this.tracks, ...this.coming]) t.forgetTimes()
  }

  /** Estimates when the server has sent what arrives now. It errs on the early side. */
  private moment(c: Reading): number {
    return c.server - this.gauge.age(c)
  }

  /** Gives a sample without a credible time that of its arrival. */
  private dated(c: Reading, s: Sample): Sample {
    return s.at > 0 && s.at <= c.server + clockJump ? s : { ...s, at: this.moment(c) }
  }
}
