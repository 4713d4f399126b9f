// The path of one object during one stay in the view. All times are milliseconds.

import { clamp, type Reading } from './gauge.js'

/** After a gap of more than pause, an object has stood still until firstStep before its next sample. */
const pause = 250
const firstStep = 50
/** Samples are rare after three gaps in a row between rareFrom and rareTo. Their lag is rareLag intervals. */
export const rareFrom = 240
const rareTo = 1250
const rareLag = 1.5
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
  rare: boolean
}

/** The predicted path of the player's own projectile. */
interface Flight {
  path(age: number): any
  used(): boolean
  parent: string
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

  /** Ascending by time; the first is no orphan. Empty while there is only a flight. */
  private samples: Point[] = []
  private gaps = [0, 0, 0]
  /** How much later than the others it is drawn; negative for the player's own projectile. */
  private lag = 0
  /** The local time at which the parent changed, or orphans began. */
  private changed = 0
  private flight?: Flight

  /** @param parent the last that the server has named. */
  constructor(readonly key: number, private parent: string) {}

  get newest(): Point {
    return this.samples.at(-1)!
  }

  /** It is a projectile whose object has not entered. */
  get unmatched(): boolean {
    return !this.samples.length
  }

  /** The time between samples without losses and stops, or 0 if that is unknown. */
  get interval(): number {
    return Math.min(...this.gaps)
  }

  launch(c: Reading, path: (age: number) => any, used: () => boolean): void {
    const expires = c.local + longestFlight
    this.flight = { path, used, parent: this.parent, launched: c.local, expires, start: 0, age: 0, merged: 0 }
  }

  begin(now: number, parent: string, s: Sample): void {
    this.parent = parent
    this.samples = [{ ...s, parent, orphan: false, rare: false }]
    if (!this.flight) return

    this.lag = Math.min(0, now - s.at - this.flight.age)
    this.flight.start = now - this.lag - this.flight.age
  }

  add(c: Reading, now: number, s: Sample): void {
    this.endWait(c)
    const { samples, newest: last } = this
    const next = { ...last, ...s, at: Math.max(s.at, last.at) }

    const jumps = (s.teleports - last.teleports) & 0xff
    if (jumps) next.parent = this.parent
    if (jumps >= boarding && this.parent === last.parent) {
      next.orphan = true
      this.changed = c.local
    }

    const stepped = next.at > last.at && !jumps
    if (stepped) {
      // If no step is missing, a long gap was a stop: the player has tapped a key, or was pushed.
      const complete = s.input !== undefined && (s.input - last.input!) >>> 0 <= 1
      const gap = next.at - last.at
      this.noteGap(complete && gap > rareFrom ? 0 : gap)
      next.rare = this.interval > rareFrom
    }
    if (now - this.lag > last.at && this.lag >= 0) { // it stands at its last sample, so a change of lag does not show
      this.lag = stepped && next.rare ? now - last.at : Math.min(this.lag, this.wantedLag)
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
    if (this.newest.orphan || this.newest.teleports === unmarked) this.adopt()
  }

  /** Keeps only the newest position, because the server's clock was set back. */
  forgetTimes(): void {
    if (this.unmatched) return

    this.samples = [{ ...this.newest, at: 0, orphan: false }]
    this.flight = undefined
  }

  advance(c: Reading, now: number, elapsed: number): void {
    if (this.unmatched) return this.flyAlone(c, this.flight!)

    this.endWait(c)
    this.lag += clamp(this.wantedLag - this.lag, -elapsed, elapsed / 2)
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

    const start = b.at - a.at > pause && !b.rare ? b.at - firstStep : a.at
    return [a.parent, at <= start ? a.value : between(a.value, b.value, (at - start) / (b.at - start))]
  }

  private noteGap(gap: number): void {
    const stopped = gap > Math.max(rareTo, 2.5 * Math.min(this.interval, rareTo)) // and not one lost sample
    this.gaps.shift()
    this.gaps.push(stopped ? 0 : gap)
  }

  private get wantedLag(): number {
    return this.interval > rareFrom ? rareLag * this.interval : 0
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
    if (f.merged > 0 || this.left || known >= at || known < now) {
      f.merged += elapsed / mergeTime
      at = Math.min(at, known)
    }
    f.age = Math.max(f.age, at - f.start)
    if (f.merged >= 1) this.flight = undefined
  }
}
