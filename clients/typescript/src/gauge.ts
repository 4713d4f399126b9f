// Measures the delay that a link needs. All times are milliseconds.

/** A reading of the client's clocks. `local` never jumps, and `server` is an estimate that may be corrected. */
export interface Reading {
  local: number
  server: number
  roundTrip: number
}

/** The gauge sums up the samples of each period, of which it reads at most maxAges, and keeps the last periods. */
const period = 250
const periods = 16
const maxAges = 512
/** How much older than a round trip a sample counts at most. Beyond that, this link is not the cause. */
const ageSlack = 150
/** The reserve is the part of the delay that waits for the next sample, and for the one after a lost one. */
const firstReserve = 100
const maxReserve = 250
const maxDelay = 1000
/** A reserve beyond the first must not make a shot older than this on arrival. The server rewinds by 500. */
const maxShotAge = 450

/** While nothing moves, it keeps its result. */
export class Gauge {
  /** The current period: the ages of its samples, and their longest interval. */
  private began = 0
  private arrivals: number[] = []
  private interval = 0
  /** One number for each past period, oldest first, and what counts of them. */
  private ages: number[] = []
  private reserves: number[] = []
  private usualAge?: number
  private usualReserve = firstReserve

  add(c: Reading, age: number, interval: number): void {
    if (this.arrivals.length && c.local - this.began >= period) this.endPeriod()
    if (!this.arrivals.length) this.began = c.local

    if (this.arrivals.length < maxAges) this.arrivals.push(clamp(age, 0, c.roundTrip + ageSlack))
    this.interval = Math.max(this.interval, interval)
  }

  /** How old a slow sample is when it arrives. */
  age(c: Reading): number {
    return this.usualAge ?? c.roundTrip / 2
  }

  delay(c: Reading): number {
    const room = Math.max(maxShotAge - c.roundTrip / 2 - this.age(c), firstReserve)
    return Math.min(this.age(c) + Math.min(this.usualReserve, room), maxDelay)
  }

  private endPeriod(): void {
    this.ages = [...this.ages, high(this.arrivals)].slice(-periods)
    this.reserves = [...this.reserves, Math.min(2 * this.interval, maxReserve)].slice(-periods)

    this.usualAge = high(this.ages)
    this.usualReserve = high(this.reserves)
    this.arrivals = []
    this.interval = 0
  }
}

/** The greatest number after leaving out the top eighth. */
function high(numbers: number[]): number {
  return [...numbers].sort((a, b) => b - a)[numbers.length >> 3]!
}

export function clamp(n: number, min: number, max: number): number {
  return Math.min(Math.max(n, min), max)
}
