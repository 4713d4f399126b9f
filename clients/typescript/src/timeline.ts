// Shows the world slightly in the past, so that objects move evenly. See docs/games/timeline.md.

import type { Type } from './codec.js'
import type { Entry, Kind } from './entry.js'
import type { Reading } from './gauge.js'
import { Playback } from './playback.js'
import type { Field, Game, Thing } from './schema.js'
import { unmarked, type Between, type Sample, type Track } from './track.js'
import type { Session } from './world.js'

/** An object as one frame shows it. */
export interface Drawn<O, V> {
  /** It stays the same for as long as the object is drawn, and is never used again. Keep sprites by it. */
  key: number
  /**
   * It has the newest fields, and may have left already. A launched projectile has none until it is known which of the
   * server's objects that is.
   */
  object: O | undefined
  /** The id of the object to which the position is relative. */
  parent: string
  /** Its floats are interpolated. Its other members are those of the earlier sample. */
  position: V
}

/** What the timeline knows about a track. */
interface Actor {
  track: Track
  kind: Kind
  field: Field
  between: Between
  o?: any
  entry?: Entry
  /** Of a launched projectile. */
  origin?: { By: string; Input: number }
  predictor?: { shown: unknown }
  /** The predictor's last value whose parent was known. */
  shown?: unknown
}

/** Returns the timeline of a world. The first call starts it, and it lasts through all sessions. */
export function timelineOf<G extends Game>(world: Session<G>): Timeline<G> {
  return (world.timeline ??= new Timeline(world as Session<any>)) as Timeline<G>
}

/**
 * Follows all objects that have a position, and chooses its delay to fit the link. In each frame:
 *
 *     timeline.advance()
 *     for (const { object, position } of timeline.draw('Runner', 'Body')) drawRunner(object, position)
 */
export class Timeline<G extends Game = Game> {
  private play = new Playback()
  /** By their tracks, and by their objects. */
  private actors = new WeakMap<Track | Thing, Actor>()

  /** @internal */
  constructor(private world: Session<any>) {
    world.observe((e, what) => this.hear(e, what))
  }

  /** @internal Keeps Vue from wrapping it in a proxy, as for the world. */
  get [Symbol.toStringTag](): string {
    return 'Timeline'
  }

  /** The server time that the frame shows. It goes back only if the server's clock does, by over a second. */
  get now(): number {
    return this.play.now
  }

  /** How many milliseconds the frame is behind the server's clock. */
  get delay(): number {
    return this.play.delay
  }

  /** Starts a frame: moves `now` on, and runs the functions of `later` that are due. */
  advance(): void {
    const c = this.clock()
    for (const track of this.play.tracks) {
      const a = this.actors.get(track)!
      if (a.o?.here) this.update(c, a) // nothing is heard of the client's own writes
    }
    this.play.advance(c)
  }

  /**
   * Call it in the handler of an entry, a leave, an event or a changed field. It runs `fn` in the `advance` that draws
   * that moment. Functions run in the order in which they were given. In a hidden tab, the timeline advances by itself
   * when more arrives and a function has waited for two seconds.
   */
  later(fn: () => void): void {
    this.play.later(this.clock(), () => this.world.runHandler(fn))
    this.catchUp()
  }

  /**
   * The objects of a class, and of its subclasses, that the frame shows. `field` is the one with the keyword position.
   * An object that this client predicts or moves itself is at its present position.
   */
  draw<K extends string & keyof G['classes'], F extends string & keyof G['classes'][K]>(
    type: K, field: F,
  ): Drawn<G['classes'][K], NonNullable<G['classes'][K][F]>>[] {
    if (!this.world.kindOf(type)?.named.get(field)?.position) throw new TypeError(`${type} has no position ${field}.`)

    const all = []
    for (const track of this.play.tracks) {
      const a = this.actors.get(track)!
      if (!a.kind.is.includes(type)) continue

      const [parent, position] = this.place(a)
      all.push({ key: track.key, object: track.undecided ? undefined : a.o, parent, position })
    }
    return all
  }

  /** @internal Draws an object as it is predicted, and returns how its positions are interpolated. */
  join(o: Thing, predictor: { shown: unknown }): Between | undefined {
    const a = this.actors.get(o)
    if (!a?.field.predicted) return

    a.predictor = predictor
    return a.between
  }

  /** @internal See Predictor.launch. */
  launch(type: string, by: Thing, input: number, flight: (age: number) => object, used: () => boolean): void {
    const kind = this.world.kindOf(type)
    const field = kind?.fields.find(f => f.position)
    if (!field || !kind?.named.has('Origin')) throw new TypeError(`${type} needs a position and a field Origin.`)

    const parent = this.actors.get(by)?.track.newest.parent ?? by.parent
    const track = this.play.launch(this.clock(), parent, {
      path: flight,
      used,
      leads: kind.named.has('Rewind'),
      volley: `${type} ${by.id} ${input}`,
      apart: (a, b) => Math.hypot(a.X - b.X, a.Y - b.Y),
    })
    this.actors.set(track, { track, kind, field, between: betweenOf(field), origin: { By: by.id, Input: input } })
  }

  private place(a: Actor): [string, any] {
    if (a.o?.owned && a.predictor) {
      if (!a.shown || !a.track.newest.orphan) a.shown = a.predictor.shown
      return [a.track.newest.parent, a.shown]
    }
    if (a.o?.owned && a.field.send) return [a.o.parent, a.o[a.field.name]]
    return a.track.at(this.now, a.between)
  }

  private clock(): Reading {
    const local = performance.now()
    return { local, server: this.world.clock.time(local), roundTrip: this.world.roundTrip ?? 0 }
  }

  /** Keeps the queue short while the game draws nothing. */
  private catchUp(): void {
    const overdue = () => this.play.overdue(this.clock())
    if (overdue()) queueMicrotask(() => overdue() && this.advance())
  }

  private hear(e: Entry, what: string): void {
    const a = this.actors.get(e.o)
    if (!a) return this.start(e)

    if (what === 'leave') this.play.leave(this.clock(), a.track)
    else if (what === 'move' || what === a.field.name) this.update(this.clock(), a)
  }

  private start(entry: Entry): void {
    const { o, kind, entered } = entry
    const field = kind.fields.find(f => f.position)
    if (!entered || !field || !o[field.name]) return

    const launched = o.Origin && this.play.tracks.find(track => {
      const { origin, kind: { name } } = this.actors.get(track)!
      return origin && origin.By === o.Origin.By && origin.Input === o.Origin.Input && kind.is.includes(name)
    })
    const track = this.play.enter(this.clock(), o.parent, sampleOf(field, o[field.name]), launched || undefined)
    const a = { track, kind, field, between: betweenOf(field), o, entry }
    this.actors.set(track, a).set(o, a)
    this.catchUp()
  }

  private update(c: Reading, { o, entry, field, track }: Actor): void {
    track.interval = this.world.knowsIntervals ? entry!.interval ?? 0 : undefined

    const value = o[field.name]
    if (value && value !== track.newest.value) this.play.add(c, track, sampleOf(field, value))
    track.move(c, o.parent)
  }
}

function sampleOf(field: Actor['field'], value: any): Sample {
  const teleports = typeof value.Teleports === 'number' ? value.Teleports : unmarked
  const input = field.predicted ? value.Input : undefined
  return { at: value.At instanceof Date ? +value.At : 0, teleports, input, value }
}

/** Interpolates the floats of a position. Angles turn the short way. Members that a flight leaves out are b's. */
function betweenOf(field: Field): Between {
  const members = Object.entries(field.type!.of as Record<string, Type>)
    .map(([name, t]) => ({ name, float: /float|packed/.test(t.is), mod: t.mod }))

  return (a, b, f) => {
    const result = { ...a } // a second spread would take several times as long
    for (const { name, float, mod } of members) {
      const from = a[name] ?? (result[name] = b[name])
      if (!float) continue

      const way = b[name] - from
      result[name] = mod ? (from + (way - mod * Math.round(way / mod)) * f + mod) % mod : from + way * f
    }
    return result
  }
}
