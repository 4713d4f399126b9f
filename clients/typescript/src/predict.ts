// Client-side prediction with server reconciliation. See docs/games/prediction.md.
//
// This is a module of its own, which only games with inputs or a timeline load. It imports nothing but types from the
// main module, so a page can have it at any address.

import type { Field, Game, Thing } from './schema.js'
import { timelineOf, type Timeline } from './timeline.js'
import type { Session } from './world.js'

export { timelineOf, type Drawn, type Timeline } from './timeline.js'

/** An input without the member that a timeline fills in. */
type Unseen<T> = T extends { Seen: Date } ? Omit<T, 'Seen'> : never

/** The type of one input of an object. */
export type InputOf<O> = { [K in keyof O]-?: NonNullable<O[K]> extends { First: number; Inputs: ReadonlyArray<infer T> } ? T : never }[keyof O]

/** The names of the fields that can be predicted. */
type Predictable<O> = { [K in keyof O & string]-?: NonNullable<O[K]> extends { Input: number } ? K : never }[keyof O & string]

export interface PredictOptions<V> {
  /**
   * The value at f, from 0 to 1, on the way from a to b, as for a Smoother. Without it `shown` is `value`,
   * unless the field is a position and the world has a timeline.
   */
  between?(a: V, b: V, f: number): V
  /** How many milliseconds `shown` takes to follow a correction. The default is 100. A teleport takes none. */
  ease?: number
  /** A value of the server has changed the prediction. The member Input and Dates are not compared, because only the server sets them. */
  corrected?(from: V, to: V): void
  /**
   * How many packets with inputs are sent per second. With half of the field's rate, two inputs share a packet, which saves the server
   * CPU time. `due` sends a packet that does not fill up. No input waits for more than 200 ms. By default each input is sent at once.
   */
  sendRate?: number
}

/** The most time that `due` makes up for. */
const longestFrame = 250
/** Over how long the client leaves out the steps that the server says are queued there. */
const queueTime = 1250
/**
 * How much longer than a round trip inputs may stay unconfirmed. Beyond that they wait in a server that is too old to
 * say so, and the client slows down to catchUpPace until they are gone.
 */
const slack = 200
const catchUpPace = 0.9
/** After how long unconfirmed inputs are sent again without a new one. The last set may have been refused. */
const resendAfter = 1000
/** It keeps inputs well within the time by which the server lets them be late. */
const leastSendRate = 5

/**
 * Returns a predictor for the predicted field of an object that this client owns. `step` returns the value after one input, as the server
 * computes it; members that it leaves out stay. It runs several times for each input, so it must have no other effect. Make one predictor
 * for an object, and a new one for the new object after a new session.
 */
export function predict<G extends Game, O extends Thing, K extends Predictable<O>>(
  world: Session<G>, o: O, field: K, step: (value: NonNullable<O[K]>, input: InputOf<O>) => Partial<NonNullable<O[K]>>,
  options: PredictOptions<NonNullable<O[K]>> = {},
): Predictor<NonNullable<O[K]>, InputOf<O>> {
  return new Predictor(world as Session<any>, o, field, step, options)
}

/**
 * Sends inputs and applies them at once. When the server's value arrives, it applies the later inputs to that again. The object's own
 * field always has the server's value. In each frame:
 *
 *     for (let n = p.due(); n > 0; n--) p.input(stick())
 *     draw(p.shown)
 */
export class Predictor<V, T> {
  private stick: Field
  private body: Field
  /** The server's value as of the last `reconcile`. */
  private truth: any
  /** The predicted value before the last input, if that is unconfirmed, and after it. */
  private ends: [V, V]
  /** The number of the last input, and the inputs up to it that `truth` does not include. */
  private last: number
  private unused: T[] = []
  /** Steps that are due as of `at`. The fraction is how far `shown` is into the last one. */
  private credit = 1
  private at = performance.now()
  /** When inputs were last sent, or when the first one came that is not sent yet. */
  private sent = 0
  /** How many of `unused` wait for the rest of their packet. */
  private unsent = 0
  /** `ends` as they would be without the corrections that are being eased, and when the last of these came. */
  private wrong: [V, V]
  private correctedAt = -Infinity
  private warned = false
  /** The timeline's `between`. */
  private usual?: (a: V, b: V, f: number) => V

  /** @internal */
  constructor(private world: Session<any>, private o: any, field: string, private step: (value: V, input: T) => Partial<V>, private options: PredictOptions<V>) {
    const fields = world.fieldsOf(o)
    const body = fields.find(f => f.predicted && f.name === field)
    if (!body) throw new TypeError(`${o.type} has no predicted field ${field}.`)
    this.body = body
    this.stick = fields.find(f => f.input)!
    this.truth = o[field]
    this.last = this.truth.Input
    this.ends = this.wrong = [this.truth, this.truth]
  }

  /**
   * How many inputs the rate allows now. Call it in each frame. A game need not use them: while nothing is pressed and nothing moves, it can
   * send no input, and then the next one is due at once. It is 0 while the inputs of a second are unconfirmed, and when the object has left
   * or is not owned.
   */
  due(): number {
    const now = this.reconcile()
    this.credit = this.credit >= 1 ? 1 : this.credit + this.stepsUntil(now)
    this.at = now
    if (!this.o.here || !this.o.owned) return 0
    const patience = this.unsent ? this.packetSize * 1000 / this.stick.input! : resendAfter
    if (this.unused.length && now - this.sent >= patience) this.send(this.unused, this.last, now)
    return Math.min(Math.floor(this.credit + 1e-6), this.room)
  }

  /**
   * Sends an input and applies it. It throws, and changes nothing, if the input is outside of its limits, if the object has left or is not
   * owned, or if the inputs of a whole second are unconfirmed.
   *
   * If the input's type has a member Seen and you leave it out, it is the time that the timeline draws.
   */
  input(given: T | Unseen<T>): void {
    const now = this.reconcile()
    const input = this.withSeen(given)
    if (this.room <= 0) throw new RangeError('Too many inputs are unconfirmed. Send no more than due() allows.')
    const rounded: T = this.world.round(this.o, this.stick, { First: 0, Inputs: [input] }).Inputs[0]
    const value = this.apply(this.ends[1], rounded)
    if (this.unsent + 1 < this.packetSize) this.keep(rounded, now)
    else this.send([...this.unused, rounded], (this.last + 1) >>> 0, now)
    this.ends = [this.ends[1], value]
    if (this.eased(now) < 1) this.wrong = [this.wrong[1], this.apply(this.wrong[1], rounded)]
    this.credit = Math.max(0, this.credit - 1)
  }

  /**
   * Shows the projectile of the last input at once: the timeline draws it among the objects of that class. `flight`
   * returns its position at an age in milliseconds, below the parent of the predicted object. It becomes the server's
   * object whose field Origin names that input, or disappears if the server makes none. For a fan, call it once for each.
   *
   * If the class has a field Rewind, the server is taken to test its hits that far in the past, and the projectile
   * follows `flight` to its end. Otherwise it slows down until it is drawn as late as everything else.
   */
  launch(type: string, flight: (age: number) => { X: number; Y: number }): void {
    const { o, last, body } = this
    timelineOf(this.world).launch(type, o, last, flight, () => ((o[body.name]?.Input - last) | 0) >= 0)
  }

  /** The predicted value: the server's, after all inputs that the server has not used yet. */
  get value(): V {
    this.reconcile()
    return this.ends[1]
  }

  /** The value to draw. It moves evenly between steps, and follows corrections within `ease`. */
  get shown(): V {
    const now = this.reconcile()
    const [a, b] = this.blend(now)
    const f = this.credit + this.stepsUntil(now)
    return f < 1 && this.between && !teleported(a, b) ? this.between(a, b, f) : b
  }

  private get between(): PredictOptions<V>['between'] {
    return this.options.between?.bind(this.options) ?? this.usual
  }

  private get timeline(): Timeline | undefined {
    return this.world.timeline as Timeline | undefined
  }

  private withSeen(input: any): T {
    if (!this.timeline || input?.Seen) return input

    const { Inputs } = this.stick.type!.of as any
    return Inputs.of.of?.Seen?.is === 'time' ? { ...input, Seen: new Date(this.timeline.now) } : input
  }

  private get room(): number {
    return Math.ceil(this.stick.input!) - this.unused.length
  }

  /** How many new inputs a packet has. */
  private get packetSize(): number {
    const { sendRate = 0 } = this.options
    const rate = this.stick.input!
    if (!(sendRate > 0 && this.o.here && this.o.owned)) return 1 // for another's object, the set has an error to throw
    return Math.max(1, Math.min(Math.ceil(rate / sendRate), Math.floor(rate / leastSendRate)))
  }

  /** The number of steps between the last `due` and now. */
  private stepsUntil(now: number): number {
    return Math.min(now - this.at, longestFrame) * (this.stick.input! / 1000) * this.pace(now)
  }

  /** The share of the rate at which steps are due. It is below 1 while inputs are queued in the server. */
  private pace(now: number): number {
    const queue = this.world.inputWaits?.get(this.o)
    if (queue?.wait && now - queue.at < queueTime) return 1 - Math.min(1, queue.wait / queueTime)

    const onTheirWay = ((this.world.roundTrip ?? Infinity) + slack) * (this.stick.input! / 1000)
    return this.unused.length - this.packetSize > onTheirWay ? catchUpPace : 1
  }

  private send(unused: T[], last: number, now: number): void {
    void this.world.set(this.o, { [this.stick.name]: { First: (last - unused.length + 1) >>> 0, Inputs: unused } })
    this.unused = unused
    this.last = last
    this.sent = now
    this.unsent = 0
  }

  /** Adds an input that leaves with a later one. */
  private keep(input: T, now: number): void {
    if (!this.unsent) this.sent = now
    this.unsent++
    this.unused = [...this.unused, input]
    this.last = (this.last + 1) >>> 0
  }

  /** Makes one step, rounded as the server rounds it. A result that the field cannot hold is dropped, as it is there. */
  private apply(value: V, input: T): V {
    const next = { ...value, ...this.step(structuredClone(value), structuredClone(input)) }
    try {
      return this.world.round(this.o, this.body, next)
    } catch (error) {
      if (!this.warned) console.warn('otpd: A predicted step was dropped:', (error as Error).message)
      this.warned = true
      return value
    }
  }

  /** How much of the last correction is shown, from 0 to 1. */
  private eased(now: number): number {
    const { ease = 100 } = this.options
    return this.between && ease > 0 ? Math.min(1, (now - this.correctedAt) / ease) : 1
  }

  /** The two ends of the last step as they are shown. */
  private blend(now: number): [V, V] {
    const f = this.eased(now)
    return f < 1 ? (this.ends.map((v, i) => this.between!(this.wrong[i]!, v, f)) as [V, V]) : this.ends
  }

  /** Takes in the server's newest value, and returns the time. */
  private reconcile(): number {
    const now = performance.now()
    this.usual ??= this.timeline?.join(this.o, this)
    const truth = this.o[this.body.name]
    if (!truth || !this.o.here) return now
    if (!this.o.owned && this.unused.length) [this.unused, this.last] = [[], truth.Input] // the server refuses a former owner's inputs
    else if (truth === this.truth) return now
    this.truth = truth
    const ahead = (this.last - truth.Input) | 0
    if (ahead < 0) this.last = truth.Input // the inputs of an earlier session or owner
    this.unused = this.unused.slice(Math.max(0, this.unused.length - ahead))
    this.unsent = Math.min(this.unsent, this.unused.length)
    const ends = this.unused.reduce<[V, V]>(([, v], input) => [v, this.apply(v, input)], [truth, truth])
    const [from, to]: any[] = [this.ends[1], ends[1]]
    if (Object.keys(to).every(k => k === 'Input' || to[k] instanceof Date || same(from[k], to[k]))) {
      this.ends = [this.ends[0], to]
      return now
    }
    this.wrong = this.blend(now)
    this.correctedAt = teleported(from, to) ? -Infinity : now
    this.ends = ends
    this.options.corrected?.(from, to)
    return now
  }
}

function teleported(a: any, b: any): boolean {
  return typeof a.Teleports === 'number' && a.Teleports !== b.Teleports
}

/** Whether two members are the same. NaN equals itself. */
function same(a: any, b: any): boolean {
  if (typeof a !== 'object' || typeof b !== 'object') return a === b || Object.is(a, b)
  if (a instanceof Date) return +a === +b
  return Object.keys(a).length === Object.keys(b).length && Object.keys(a).every(k => same(a[k], b[k]))
}
