// Moving objects between the places that were sent. All times are milliseconds.

const maxSamples = 128
const defaultDelay = 200
/** How long a correction takes at most. */
const maxGlide = 200
/** A second, which a budget may leave between two samples, and some jitter. */
const maxInterval = 1250
/** The interval from which an object slows down before it halts. Its next rate may be a rare one. */
const brakesFrom = 80
/** After how many intervals without a sample an object has stood still. Fewer may have been lost. */
const pauseIntervals = 4
/** How slowly the interval follows the gaps between samples, so that one loss changes little. */
const averagedGaps = 4
/** How many samples in a row must be rare or late before silence no longer means a stop. */
const sparseFrom = 2
/** Lets a distant object have a few early samples, as at a change of cell. */
const maxSparse = 6
/** While the lag changes, the object is slower or faster by a fraction between these two. */
const minSlew = 0.05
const maxSlew = 0.4

const clamp = (x: number, min: number, max: number) => Math.min(Math.max(x, min), max)

interface Sample<V> {
  at: number
  v: V
  /** The interval between samples when this one came, if they were rare. */
  interval: number
}

/**
 * Gives the place of a moving object between the places that were told. Samples carry the server's time at which they were true. The
 * object is shown a little late, so that there nearly always is a sample on either side.
 *
 * An adaptive one follows the rate at which samples come, down to one a second. If they are further apart than 150 ms and
 * than three quarters of the delay, as those of a distant object may be, it shows the object later: see `lag`.
 */
export class Smoother<V> {
  /** Follows the rate of the samples, and glides to a corrected place. */
  readonly adaptive: boolean
  /**
   * For how long the object goes on as before when no sample comes; below 0: it stands. With 0, the default, it stands,
   * too, but goes on for the delay if its recent samples were rare or late.
   */
  ahead: number

  private samples: Sample<V>[] = []
  /** The only sample is from `set`. */
  private snapshot = false
  /** The average gap between two samples. */
  private interval = 0
  /** The lag that this interval needs. Samples are rare if it is above 0. */
  private targetLag = 0
  private currentLag = 0
  /** The argument of the last `at`. */
  private drawn = -Infinity
  /** The object had come to a halt when the newest sample came. */
  private stalled = false
  /** Rises with each sample that is rare or late, and falls with each other one. */
  private sparse = 0
  /** Hides a correction: fades from the line that the object was on to the true path. */
  private glide: { start: number; end: number; from: V; to: V } | undefined

  /**
   * @param between the place at f, from 0 to 1, on the way from a to b; a little above 1 when the next sample is late.
   * @param delay how late the object is shown.
   */
  constructor(private between: (a: V, b: V, f: number) => V, private delay = defaultDelay, { adaptive = false, ahead = 0 } = {}) {
    this.adaptive = adaptive
    this.ahead = ahead
  }

  /** How much later than the delay the object is shown, because its samples are rare. */
  get lag(): number {
    return this.currentLag
  }

  /** Puts the object to a place where it stands. */
  set(at: number, v: V): void {
    this.samples = [{ at, v, interval: 0 }]
    this.snapshot = true
    this.interval = this.targetLag = this.currentLag = 0
    this.drawn = -Infinity
    this.stalled = false
    this.sparse = 0
    this.glide = undefined
  }

  /** Takes in where the object was at a time. What comes late, twice or out of order changes nothing wrong. */
  add(at: number, v: V): void {
    const { samples } = this
    // A snapshot has the time of its arrival, so what follows it is newer, whatever its time.
    if (this.snapshot && at <= samples[0]!.at) samples[0]!.at = at - Math.max(this.delay, defaultDelay)
    this.snapshot = false

    const i = samples.findIndex(s => s.at >= at)
    if (i < 0 && samples.length) {
      if (this.adaptive) this.follow(at)
      this.countSparse(at)
    }

    const sample = { at, v, interval: this.rareInterval }
    if (i < 0) samples.push(sample)
    else if (samples.at(-1)!.at === at) samples[i]!.v = v // inputs that were held up are used at the same time
    else if (i > 0 && samples[i]!.at > at) samples.splice(i, 0, sample)
    if (samples.length > maxSamples) samples.shift()
  }

  /** Where the object is to be shown at a time of the server; undefined before the first sample. */
  at(now: number): V | undefined {
    if (!this.samples.length) return undefined

    const off = this.targetLag - this.currentLag
    if (off && now > this.drawn) {
      const limit = clamp(Math.abs(off) / 1000, minSlew, maxSlew) * (now - this.drawn)
      this.currentLag += clamp(off, -limit, limit)
    }
    this.drawn = now

    const v = this.onPath(now - this.delay - this.currentLag)
    const { glide } = this
    if (!glide || now < glide.start || now >= glide.end) return v
    const f = (now - glide.start) / (glide.end - glide.start)
    return this.between(this.between(glide.from, glide.to, f), v, f)
  }

  /** The place at t by the samples alone. */
  private onPath(t: number): V {
    while (this.samples.length > 2 && this.samples[1]!.at <= t) this.samples.shift()
    const [a, b] = this.samples
    if (!b || t <= a!.at) return a!.v
    if (t <= b.at) return this.onLine(t)

    const ahead = this.beyond(t - b.at)
    return ahead > 0 ? this.onLine(b.at + ahead) : b.v
  }

  /** The place at t on the line through the first two samples. */
  private onLine(t: number): V {
    const a = this.samples[0]!
    const b = this.samples[1]!
    // After a long pause the object stood until shortly before the next sample.
    const paused = b.at - a.at > Math.max(5 * this.delay, pauseIntervals * b.interval)
    const from = paused ? b.at - Math.max(this.delay, b.interval) : a.at
    return this.between(a.v, b.v, Math.max(0, (t - from) / (b.at - from)))
  }

  private get rareInterval(): number {
    return this.targetLag > 0 ? this.interval : 0
  }

  /** How many milliseconds of its way the object may go past its newest sample. */
  private get reach(): number {
    if (this.ahead) return Math.max(0, this.ahead)
    return this.sparse < sparseFrom ? 0 : this.delay
  }

  /** For how long the object moves on after its newest sample. The rarer its samples are, the earlier it slows down, for the same distance. */
  private get coast(): number {
    if (this.samples.length === 1) return 0
    if (this.targetLag > 0) return 2 * this.reach
    return this.interval > brakesFrom ? 1.5 * this.reach : this.reach
  }

  /** How far beyond its newest sample the object is shown, when that sample is `late` old. */
  private beyond(late: number): number {
    const { coast, reach } = this
    if (late >= coast) return clamp(5 * this.delay + reach - late, 0, Math.min(coast, reach)) // it waits, and comes back

    const braked = late - (2 * reach - coast)
    return braked > 0 ? late - braked ** 2 / (4 * (coast - reach)) : late
  }

  /** Whether a gap between two samples is so long that the object has stood still. */
  private isPause(gap: number): boolean {
    return gap > Math.max(maxInterval, pauseIntervals * this.rareInterval)
  }

  /** Notes whether a sample that is about to become the newest is rare or late. */
  private countSparse(at: number): void {
    const newest = this.samples.at(-1)!.at
    const rare = at - newest > (this.adaptive ? brakesFrom : 0.75 * Math.max(this.delay, defaultDelay))
    const late = this.drawn - newest > this.delay
    this.sparse = this.isPause(at - newest) ? 0 : clamp(this.sparse + (rare || late ? 1 : -1), 0, maxSparse)
  }

  /** Adapts to a sample that is about to become the newest. */
  private follow(at: number): void {
    const newest = this.samples.at(-1)!.at
    const late = Math.max(0, this.drawn - this.delay - this.currentLag - newest)
    const stalled = late > this.coast && late < at - newest + maxInterval // or else the sample itself is long overdue

    // A gap that has halted the object is either a new rate or a short stop. It counts as the rate until the next gap
    // tells which.
    let { interval } = this
    if (!this.isPause(at - newest)) {
      const gap = Math.min(at - newest, maxInterval)
      interval = stalled || this.stalled ? gap : interval + (gap - interval) / averagedGaps
    }

    const rare = this.delay > 0 && interval > 0.75 * Math.max(this.delay, defaultDelay)
    const target = rare ? 2 * interval - 1.5 * this.delay : 0 // this bridges a lost sample

    if (this.stalled && !rare && this.currentLag > 0) { // it was a stop
      this.startGlide(late, maxGlide)
      this.currentLag = 0
    } else if (late > 0) {
      this.startGlide(late, 2 * late)
      // It goes on from where it has waited.
      if (stalled) this.currentLag += clamp(target - this.currentLag, 0, late - this.beyond(late))
    }
    this.interval = interval
    this.targetLag = target
    this.stalled = stalled
  }

  /** Starts a glide from where the object was shown last. */
  private startGlide(late: number, wanted: number): void {
    const start = this.drawn
    const length = clamp(wanted, (this.glide?.end ?? start) - start, maxGlide)
    const from = this.at(start)!
    const to = late > 0 && late < this.coast ? this.onLine(this.samples[1]!.at + this.beyond(late) + length) : from
    this.glide = { start, end: start + length, from, to }
  }
}
