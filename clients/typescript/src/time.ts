// The server's clock. All times are milliseconds.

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
