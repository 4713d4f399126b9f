// The path of one object during one stay in the view. All times are milliseconds.

import { clamp, type Reading } from './gauge.js'

/** After a gap of more than pause, an object has stood still until firstStep before its next sample. */
const pause = 250
const firstStep = 50
/**
 * Samples are rare if the server tells an interval. One that tells none leaves it to the client, which takes three gaps
 * in a row between rareFrom and rareTo for that. Their lag is rareLag intervals.
 */
export const rareFrom = 240
const rareTo = 1250
const rareLag = 1.5
/** After a gap of more than so many intervals, the object has stood still. A lost sample leaves a shorter one. */
const rarePause = 2.5
/** What a change of parent adds to Teleports. */
const boarding = 16
/** This and three round trips are how long a new parent and its first position wait for each other. */
const parentSlack = 200
const maxSamples = 256
/** This and two round trips are how long an entry may come after the confirmation of its input. */
const entrySlack = 100
/** It ends a flight whose input is never confirmed. */
const longestFlight = 2000
/** How long a projectile takes from its flight to the server's path. */
const mergeTime = 100
/** How long an object must have flown to show its direction, whatever its field rounds away. */
const shortestStep = 20

/** The teleports of a position without such a member. */
export const unmarked = -1

/** A position as the server has sent it. `at` is 0 if it is unknown. */
export interface Sample {
  at: number
  teleports: number
  /** The number of the last input, if the position is predicted. */
  input: number | undefined
  value: any
}

export type Between = (a: any, b: any, f: number) => any

interface Point extends Sample {
  parent: string
  /** Its parent has not arrived yet, so it is not drawn. Only orphans follow an orphan. */
  orphan: boolean
  /** How long the step to it has taken, if it is rare; else 0. */
  rare: number
}

/** The predicted path of the player's own projectile. */
export interface Launch {
  path(age: number): any
  /** Whether the server has used its input. */
  used(): boolean
  /** The server rewinds for it. It then stays as far ahead of the timeline as it was at its launch. */
  leads: boolean
  /** It is the same for the projectiles that one object may turn out to be. */
  volley: string
  /** The distance between two positions. */
  apart(a: any, b: any): number
}

interface Flight extends Launch {
  parent: string
  /** It is one of a volley, and no step of an object has shown which. */
  undecided: boolean
  /** By the local clock. */
  launched: number
  expires: number
  /** The time on the server's path at which its age is 0. */
  start: number
  age: number
  /** The weight of the server's path, from 0 to 1. */
  merged: number
}

export class Track {
  /** The object has left, and that was drawn. */
  left = false
  ended = false
  /** As the server tells it, if it does: 0 unless samples are rare. The caller keeps it current. */
  interval?: number

  /** Ascending by time; the first is no orphan. Empty while there is only a flight. */
  private samples: Point[] = []
  private gaps = [0, 0, 0]
  /** How much later than the others it is drawn; negative for the player's own projectile. */
  private lag = 0
  /** The local time at which the parent changed, or orphans began. */
  private changed = 0
  /** 1: a position has announced a parent that has not come; -1: a parent has come without one. */
  private ahead = 0
  private flight?: Flight

  /** @param parent the last that the server has named. */
  constructor(public key: number, private parent: string) {}

  get newest(): Point {
    return this.samples.at(-1)!
  }

  /** It is a projectile whose object has not entered. */
  get unmatched(): boolean {
    return !this.samples.length
  }

  /** The time between samples without losses and stops, or 0 if that is unknown. */
  get measured(): number {
    return Math.min(...this.gaps)
  }

  /** Its object may still turn out to be another projectile of its volley. */
  get undecided(): boolean {
    return !!this.flight?.undecided
  }

  /**
   * It is a flight without an object. One whose object has left undecided may be that of a sibling, which takes it at
   * its first step.
   */
  get fliesAlone(): boolean {
    return this.unmatched || (this.left && this.undecided)
  }

  launch(c: Reading, launch: Launch, others: Track[]): void {
    const siblings = others.filter(t => t.flight?.volley === launch.volley && (t.unmatched || t.undecided))
    for (const t of siblings) t.flight!.undecided = true

    const times = { launched: c.local, expires: c.local + longestFlight, start: 0, age: 0, merged: 0 }
    this.flight = { ...launch, ...times, parent: this.parent, undecided: siblings.length > 0 }
  }

  /**
   * Takes the flight of its volley that is nearest to its first step, and that flight's key. The objects of a volley
   * enter in any order, and usually at one point.
   */
  chooseFlight(now: number, step: Sample, others: Track[]): void {
    const age = step.at - this.samples[0]!.at
    if (age < shortestStep) return

    const miss = ({ flight: f }: Track) => f!.apart(f!.path(age), step.value)
    const siblings = others.filter(t => t.undecided && t.flight!.volley === this.flight!.volley)
    const best = siblings.reduce<Track>((a, b) => (miss(b) < miss(a) ? b : a), this)

    const { key, flight } = best
    best.key = this.key
    best.flight = this.flight
    this.key = key
    this.flight = { ...flight!, undecided: false }
    this.joinFlight(now)
    best.joinFlight(now)
  }

  begin(now: number, parent: string, s: Sample): void {
    this.parent = parent
    this.samples = [{ ...s, parent, orphan: false, rare: 0 }]
    this.joinFlight(now)
  }

  add(c: Reading, now: number, s: Sample): void {
    this.endWait(c)
    const { samples, newest: last } = this
    const { teleports, input, value } = s
    const { parent, orphan, rare } = last
    const next: Point = { at: Math.max(s.at, last.at), teleports, input, value, parent, orphan, rare }

    const jumps = (s.teleports - last.teleports) & 0xff
    if (jumps) next.parent = this.parent
    if (jumps >= boarding) this.ahead = Math.min(this.ahead + 1, 1)
    if (jumps >= boarding && this.parent === last.parent) {
      next.orphan = true
      this.changed = c.local
    }

    const stepped = next.at > last.at && !jumps
    if (stepped) {
      // A long gap is no sign of rare samples if the server would tell that, or if no input is missing.
      const certain = this.interval !== undefined || (s.input !== undefined && (s.input - last.input!) >>> 0 <= 1)
      const gap = next.at - last.at
      this.noteGap(certain && gap > rareFrom ? 0 : gap)
      next.rare = this.rareStep(gap)
    }
    if (now - this.lag > last.at && this.lag >= 0) { // it stands at its last sample, so a change of lag does not show
      this.lag = Math.min(this.lag, this.wantedLag)
      if (stepped && next.rare) this.lag = Math.max(this.lag, now - (next.at - next.rare))
    }

    if (next.at === last.at && next.orphan === last.orphan) samples.pop()
    samples.push(next)
    while (samples.length > 2 && !samples[1]!.orphan) {
      if (samples.length <= maxSamples && samples[1]!.at >= now - this.lag) break
      samples.shift()
    }
  }

  /** Takes in the object's parent, which travels apart from its positions. */
  move(c: Reading, parent: string): void {
    if (parent === this.parent) return

    this.parent = parent
    this.changed = c.local
    this.ahead = Math.max(this.ahead - 1, -1)
    if (!this.ahead || this.newest.orphan || this.newest.teleports === unmarked) this.adopt()
  }

  /** Keeps only the newest position, because the server's clock was set back. */
  forgetTimes(): void {
    if (this.fliesAlone) return

    this.samples = [{ ...this.newest, at: 0, orphan: false }]
    this.flight = undefined
  }

  advance(c: Reading, now: number, elapsed: number): void {
    if (this.fliesAlone) return this.flyAlone(c, this.flight!)

    this.endWait(c)
    if (!this.flight?.leads) this.lag += clamp(this.wantedLag - this.lag, -elapsed, elapsed / 2)
    if (this.flight) this.merge(this.flight, now, elapsed)
  }

  /** What to draw in the frame whose time is now. */
  at(now: number, between: Between): [parent: string, value: any] {
    const f = this.flight
    if (f && this.unmatched) return [this.parent, f.path(f.age)]

    const [parent, value] = this.onPath(now - this.lag, between)
    return [parent, f?.parent === parent ? between(f.path(f.age), value, f.merged) : value]
  }

  /** Follows the rule by which the server rewinds, except between rare samples. */
  private onPath(at: number, between: Between): [string, any] {
    const { samples } = this
    let i = samples.length - 1
    while (i > 0 && (samples[i]!.at > at || samples[i]!.orphan)) i--

    const a = samples[i]!
    const b = samples[i + 1]
    if (!b || b.orphan || a.teleports !== b.teleports || a.parent !== b.parent) return [a.parent, a.value]

    const start = b.at - (b.rare || (b.at - a.at > pause ? firstStep : b.at - a.at))
    return [a.parent, at <= start ? a.value : between(a.value, b.value, (at - start) / (b.at - start))]
  }

  private noteGap(gap: number): void {
    const stopped = gap > Math.max(rareTo, rarePause * Math.min(this.measured, rareTo))
    this.gaps.shift()
    this.gaps.push(stopped ? 0 : gap)
  }

  /** The time between samples if they are rare, and else 0. */
  private get rareInterval(): number {
    return this.interval ?? (this.measured > rareFrom ? this.measured : 0)
  }

  /** How much of a gap the step after it has taken, or 0 unless samples are rare. */
  private rareStep(gap: number): number {
    const rested = this.interval !== undefined && gap > rarePause * this.interval
    return !this.rareInterval || rested ? this.rareInterval : gap
  }

  private get wantedLag(): number {
    return rareLag * this.rareInterval
  }

  /** Has the server's path go on from where the projectile is drawn. */
  private joinFlight(now: number): void {
    if (!this.flight || this.unmatched) return

    this.lag = Math.min(0, now - this.samples[0]!.at - this.flight.age)
    this.flight.start = now - this.lag - this.flight.age
  }

  /** Gives the present parent to the newest sample and all orphans. */
  private adopt(): void {
    this.newest.parent = this.parent
    for (let i = this.samples.length - 1; this.samples[i]!.orphan; i--) {
      Object.assign(this.samples[i]!, { parent: this.parent, orphan: false })
    }
  }

  private endWait(c: Reading): void {
    if (c.local - this.changed > 3 * c.roundTrip + parentSlack) this.adopt()
  }

  private flyAlone(c: Reading, f: Flight): void {
    if (f.used()) f.expires = Math.min(f.expires, c.local + 2 * c.roundTrip + entrySlack)

    f.age = c.local - f.launched
    this.ended = c.local > f.expires
  }

  /** Fades to the server's path, once that is known as far as the projectile has flown, or has ended. */
  private merge(f: Flight, now: number, elapsed: number): void {
    const known = this.newest.at
    if (this.left && f.age >= known - f.start) {
      this.ended = true // it would have to fly back
      return
    }

    let at = now - this.lag
    const reached = f.leads ? known < now - pause : known >= at || known < now // one that leads has stopped then
    if (f.merged > 0 || this.left || reached) {
      f.undecided = false
      f.merged += elapsed / mergeTime
      at = Math.min(at, known)
    }
    f.age = Math.max(f.age, at - f.start)
    if (f.merged >= 1) this.flight = undefined
  }
}
