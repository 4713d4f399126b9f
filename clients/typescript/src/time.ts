// The server's clock, and moving objects between the places that were told of them. All times are milliseconds.

/** How far two clocks are trusted to run apart: 50 millionths. */
const drift = 5e-5

/** Knows the server's time. Each answer to a ping bounds the difference of the clocks; all of them together decide. */
export class Clock {
  private low = -Infinity
  private high = Infinity
  private at = 0
  /** How often a clock was seen to jump. */
  jumps = 0
  /** How long the latest ping took there and back, without the time at the server. Undefined before the first answer. */
  roundTrip?: number

  /** Takes in: a ping left at t1 and was answered at t4 by the local clock, and came at t2 and left at t3 by the server's. */
  sample(t1: number, t2: number, t3: number, t4: number): void {
    if (t4 < t1 || t3 < t2) return
    const wide = (t4 - this.at) * drift
    const low = Math.max(t3 - t4, this.low - wide)
    const high = Math.min(t2 - t1, this.high + wide)
    const jumped = low > high
    if (jumped) this.jumps++
    this.low = jumped ? t3 - t4 : low
    this.high = jumped ? t2 - t1 : high
    this.at = t4
    this.roundTrip = Math.max(0, t4 - t1 - (t3 - t2))
  }

  /** The server's time at a local one; before the first sample the local clock's. */
  time(local: number): number {
    return local + (this.high === Infinity ? performance.timeOrigin : (this.low + this.high) / 2)
  }
}

/**
 * Gives the place of a moving object between the places that were told. Samples carry the server's time at which they were true. The
 * object is shown a little late, so that there nearly always is a sample on either side.
 */
export class Smoother<V> {
  private samples: { at: number; v: V }[] = []
  /** The only sample is from `set`. */
  private snapshot = false

  /**
   * @param between the place at f, from 0 to 1, on the way from a to b; a little above 1 when the next sample is late.
   * @param delay how late the object is shown.
   */
  constructor(private between: (a: V, b: V, f: number) => V, private delay = 200) {}

  /** Puts the object to a place where it stands. */
  set(at: number, v: V): void {
    this.samples = [{ at, v }]
    this.snapshot = true
  }

  /** Takes in where the object was at a time. What comes late, twice or out of order changes nothing wrong. */
  add(at: number, v: V): void {
    // A snapshot has the time of its arrival, so what follows it is newer, whatever its time.
    if (this.snapshot && at <= this.samples[0]!.at) this.samples[0]!.at = at - Math.max(this.delay, 200)
    this.snapshot = false
    const i = this.samples.findIndex(s => s.at >= at)
    if (i < 0) this.samples.push({ at, v })
    else if (this.samples.at(-1)!.at === at) this.samples[i]!.v = v // inputs that were held up are used at the same time
    else if (i > 0 && this.samples[i]!.at > at) this.samples.splice(i, 0, { at, v })
    if (this.samples.length > 32) this.samples.shift()
  }

  /** Where the object is to be shown at a time of the server; undefined before the first sample. */
  at(now: number): V | undefined {
    const t = now - this.delay
    while (this.samples.length > 2 && this.samples[1]!.at <= t) this.samples.shift()
    const [a, b] = this.samples
    if (!a || !b || t <= a.at) return a?.v
    // Who was told of long ago stood until shortly before the next place.
    const from = b.at - a.at > 5 * this.delay ? b.at - this.delay : a.at
    if (t <= b.at) return this.between(a.v, b.v, Math.max(0, (t - from) / (b.at - from)))
    // Without a next place it goes on for a moment, and then is where it was told to be last.
    const late = t - b.at
    const ahead = Math.min(late, this.delay, Math.max(0, 6 * this.delay - late))
    return ahead > 0 ? this.between(a.v, b.v, 1 + ahead / (b.at - from)) : b.v
  }
}
