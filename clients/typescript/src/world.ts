// The world as a game uses it: the public methods of a session, and the parts that serve them.

import { Calls, callTimeout } from './calls.js'
import { Classes } from './classes.js'
import { Writer, unhex, type Reader } from './codec.js'
import type { Entry, Kind } from './entry.js'
import { ServerError, run } from './errors.js'
import { encode } from './fields.js'
import { F } from './frames.js'
import { Gate, type Run } from './gate.js'
import { Grids } from './grid.js'
import { Listeners } from './handlers.js'
import { Interests, type Interest } from './interests.js'
import { Latest } from './latest.js'
import { Life } from './life.js'
import { Line } from './line.js'
import type { Carrier } from './link.js'
import { filled } from './longer.js'
import type { CallOptions, OptionsFor } from './options.js'
import { Requests, abortable } from './requests.js'
import type { Allowed, Field, Game, Handlers, Own, Schema, Thing, Values } from './schema.js'
import type { Store } from './stores.js'
import type { Clock } from './time.js'
import { checked } from './values.js'
import { View } from './view.js'
import { Writes } from './writes.js'

/** A session with the game's UberDOGs by their names, as in `world.Auth.Login(...)`. */
export type World<G extends Game = Game> = Session<G> & G['uberdogs']

/** The options of `connect`. */
export interface Options<G extends Game = Game> extends OptionsFor<World<G>> {}

/** A session with its view of the world. */
export class Session<G extends Game = Game> {
  /** Resolves with the reason when the world is closed for good: no other session follows. */
  readonly closed: Promise<ServerError>
  /** @internal The Timeline, once the game has asked for it. */
  timeline?: unknown
  /** @internal The server tells the intervals of all objects. */
  knowsIntervals = false
  /** @internal For how long the server has last said that an object's inputs wait there, and when. */
  inputWaits?: WeakMap<Thing, { wait: number; at: number }>

  private line: Line
  private life: Life
  private classes: Classes
  private view: View
  private interests: Interests
  private latest: Latest
  private writes: Writes
  private calls: Calls
  private requests = new Requests()
  private listeners = new Listeners()
  private grids = new Grids()
  private gate = new Gate()
  private uberdogs: Thing[] = []
  /** The error for requests that were made before the last incompatible change of the schema. */
  private outdated?: ServerError

  /** @internal */
  constructor(addresses: string[], schema: Schema<G>, private options: Options<G>, follows: boolean) {
    this.line = new Line(addresses, options.carrier, !!options.login, {
      hello: () => this.hello(false),
      hear: (kind, r, datagram) => this.hear(kind, r, datagram),
      connected: yes => this.life.connected(yes),
      ended: why => this.life.ended(why),
      fail: why => this.life.close(why),
    })
    this.classes = new Classes(schema, follows, (o, f, arg, more) => this.invoke(o, f, arg, more))
    this.view = new View(this.classes, this.listeners)
    this.interests = new Interests(this.line, this.requests, this.view, this.gate)
    this.latest = new Latest(this.line, this.view)
    this.writes = new Writes(this.line, this.requests, this.view, this.grids, this.latest)
    this.calls = new Calls(this.line, this.requests, this.view, this.listeners)
    const { line, gate, requests, classes, view, grids, interests } = this
    this.life = new Life(addresses, options, { line, gate, requests, classes, view, grids, interests, latest: this.latest }, (attempt, first) => this.login(attempt, first))
    this.closed = this.life.closed
    this.adopt(schema)
  }

  /** @internal Connects, or resumes the session of the page before. */
  start(): Promise<void> {
    return this.life.start()
  }

  /** @internal Where a draining server has told its players to continue. */
  get successor(): string | undefined {
    return this.line.search.successor
  }

  /** @internal For tables: an UberDOG itself, also during a login, which is given a stand-in. */
  uberdog(type: string): Thing | undefined {
    return this.uberdogs.find(o => o.type === type)
  }

  /** @internal For tables: see Life.whenBack. */
  get whenBack(): Set<() => void> {
    return this.life.whenBack
  }

  /** @internal Keeps Vue from wrapping the world in a proxy, as for objects: see Classes. */
  get [Symbol.toStringTag](): string {
    return 'World'
  }

  /** The account that is logged in, or ''. */
  get account(): string {
    return this.life.account
  }

  /** How it is connected. */
  get carrier(): Carrier {
    return this.line.carrier
  }

  /** The round-trip time (ping) to the server in milliseconds, measured every five seconds. Undefined until the first answer has come. */
  get roundTrip(): number | undefined {
    return this.clock.roundTrip
  }

  get clock(): Clock {
    return this.line.clock
  }

  /** The server's time in milliseconds since 1970. */
  now(): number {
    return this.clock.time(performance.now())
  }

  /**
   * Says what to do when something happens to objects of a class, or of one that inherits from it. Those that are here enter now. Returns
   * a function that removes the handlers again.
   */
  on<K extends string & (keyof G['classes'] | keyof G['uberdogs'])>(type: K, handlers: Handlers<(G['classes'] & G['uberdogs'])[K]>): () => void {
    const fields = this.classes.named(type)?.named
    for (const name in handlers)
      if (!(fields && (fields.has(name) || fields.has(name.replace(/Entry$/, '')) || /^(enter|leave|move)$/.test(name)))) console.warn(`otpd: ${type} has no field ${name}.`)
    const off = this.listeners.add(type, handlers)
    const enter = (handlers as any).enter
    for (const o of this.view.all(type)) if (o.here) run(() => enter?.call(handlers, o))
    return off
  }

  /** All objects of a class that are here. */
  all<K extends string & keyof G['classes']>(type: K): G['classes'][K][] {
    return this.view.all(type)
  }

  /**
   * Returns a store for React's useSyncExternalStore; the same one each time. That of an object gives frozen copies of it, which requests
   * accept in its place. That of a class gives the list of `all`, and changes only when an object enters or leaves.
   */
  watch<O extends Thing>(o: O): Store<Readonly<O>>
  watch<K extends string & keyof G['classes']>(type: K): Store<readonly G['classes'][K][]>
  watch(what: string | Thing): Store<any> {
    return this.view.watch(what)
  }

  /** The object with that id, if it is here. */
  find(id: string): any {
    return this.view.objects.get(id)?.o
  }

  /** Waits for an object of this client's own: its avatar. */
  async own<K extends string & keyof G['classes']>(type: K, { signal }: CallOptions = {}): Promise<Own<G['classes'][K]>> {
    for (;;) {
      signal?.throwIfAborted()
      const mine = this.view.all(type).find(o => o.owned)
      if (mine) return mine
      if (this.requests.over) throw this.requests.over
      await abortable(signal, this.view.changed())
    }
  }

  /** Shows what is in some zones. Resolves when all that is there has entered. */
  async open(parent: string, ...zones: number[]): Promise<Interest> {
    return this.interests.open(this, parent, zones)
  }

  /**
   * Shows what is around an object of this client's own, wherever it goes: on a grid the cells around it. With outer the same around so
   * many of the parents above: the street around a tavern.
   */
  async follow(o: Thing, outer = 0): Promise<Interest> {
    return this.interests.follow(this, o, outer)
  }

  /**
   * Sets fields of an object: all, or none. They have their new values at once, and the old ones again if the server refuses. An object
   * whose position has left its cell is moved to the next one.
   */
  set<O extends Thing>(o: O, values: Values<O>): Promise<void> {
    return this.put(this, o, values)
  }

  /** Moves an object to another zone, through a door say, and sets fields with that. */
  move<O extends Thing>(o: O, parent: string, zone: number, values = {} as Values<O>): Promise<void> {
    return this.writes.put(o, values, { parent, zone })
  }

  /** Says that the game has let this client set fields of an object that it otherwise may not. Returns it with a type that allows that. */
  allow<O extends Thing, K extends string>(o: O, ...names: K[]): Allowed<O, K> {
    this.view.of(o).granted = names
    return o as Allowed<O, K>
  }

  /** @internal For the module predict. */
  fieldsOf(o: Thing): Field[] {
    return this.view.of(o).kind.fields
  }

  /** @internal The same: a value as the server will read it. */
  round(o: Thing, f: Field, v: unknown): any {
    return checked(f.type!, f.longer ? filled(f.type!, v, undefined) : v, `${o.type}.${f.name}`)
  }

  /** @internal For the timeline: see Listeners.observer. The objects that are here enter now. */
  observe(observer: (e: Entry, what: string) => void): void {
    this.listeners.observer = observer
    for (const e of this.view.objects.values()) observer(e, 'enter')
  }

  /** @internal */
  kindOf(type: string): Kind | undefined {
    return this.classes.named(type)
  }

  /** @internal Reports what a function of the game throws. */
  runHandler(fn: () => void): void {
    run(fn)
  }

  /** Ends the session, and starts no other. All objects leave, and what waits for an answer fails, though the server still handles it. */
  close(): void {
    this.life.close()
  }

  /** Calls the game's login. After the first session the game has the world, too, so the login gets a stand-in: see Gate. */
  private login(attempt: Run, first: boolean): unknown {
    const own = new Map(this.uberdogs.map(o => [o, first ? o : this.view.copy(o)]))
    const world = first ? this : new Proxy(this, {
      get(target, key, receiver) {
        const value: any = Reflect.get(target, key, receiver)
        return own.get(value) ?? value
      },
    })
    attempt.keys = new Set([world, ...own.values()])
    return this.options.login?.(world as unknown as World<G>)
  }

  /** Sends an event or makes a call. */
  private invoke(o: Thing, f: Field, arg: any, options?: CallOptions): Promise<any> {
    if (f.kind !== 'call') return this.put(o, o, { [f.name]: arg })
    const e = this.view.of(o)
    if (!options && f.type!.is === 'struct' && !Object.keys(f.type!.of!).length) [arg, options] = [undefined, arg] // a call without an argument
    const signal = options?.signal
    if (e.ref >= 0) return this.calls.call(e, f.name, arg, options)
    const send = async () => {
      const { v } = encode(e, f.name, arg, true) // the game may change arg while the call waits
      return this.gate.pass(o, this.inThisSchema(() => this.calls.call(e, f.name, v, options)), { call: `${o.type}.${f.name}`, signal, timeout: callTimeout })
    }
    return send()
  }

  /** @param who see Gate.pass. */
  private put(who: object, o: Thing, values: object): Promise<void> {
    if (this.view.of(o).ref >= 0) return this.writes.put(o, values)
    const result = this.gate.pass(who, this.inThisSchema(() => this.writes.put(o, values)), { timeout: callTimeout })
    result.catch(() => {}) // games do not wait for events
    return result
  }

  /** Guards a request that may wait for a login. After an incompatible change its field may mean something else, so it fails. */
  private inThisSchema<T>(send: () => Promise<T>): () => Promise<T> {
    const { outdated } = this
    return () => (outdated === this.outdated ? send() : Promise.reject(this.outdated))
  }

  private hello(early: boolean): void {
    const { schema, server } = this.classes
    if (!early && server !== schema) this.adopt(schema) // this server may have another schema than the last one
    const w = new Writer().array(7).int(F.Hello).string(this.options.version ?? '').bytes(unhex(schema.hash))
    // It reads tokens, a draining server's successor, Moving, schemas as JSON and their changes, patches, longer types, batches, heirs,
    // small values, invitations, timing and rests; and Draining, if the game wants it.
    const reads = 122 | 128 | 256 | 1024 | 2048 | 4096 | 16384 | 32768 | 65536 | 131072 | (this.options.draining ? 4 : 0)
    this.line.greet(w.string(this.options.meta ?? '').bool(early).bool(false).int(reads))
  }

  /** Takes in the server's schema. Returns false if the session has ended because of it. */
  private adopt(server: Schema<unknown>): boolean {
    const why = this.classes.adopt(server)
    this.uberdogs = this.view.adopt()
    for (const o of [...this.uberdogs].reverse()) (this as any)[o.type] = o
    if (!why) return true
    this.outdated = new ServerError(`The request was not sent, because the server's schema has changed: ${why}`, 20)
    // Requests that wait have the old field numbers, so a page that follows the change starts another session (126: try again).
    this.life.ended(new ServerError(`The server's schema is incompatible with the client's: ${why}`, 0, this.classes.follows ? 126 : 125))
    return false
  }

  private hear(kind: F, r: Reader, datagram = false): void {
    const about = () => this.view.aliases.get(r.int())
    switch (kind) {
      case F.Small: return this.view.small.read(r.int(), r.bytes(), datagram)
      case F.Returned: return this.view.small.reset()
      case F.Welcome:
        this.knowsIntervals = false
        return void this.life.welcomed()
      case F.Intervals: {
        this.knowsIntervals = r.bool()
        const interval = r.int()
        for (let n = r.array(); n > 0; n--) {
          const e = about()
          if (e) e.interval = interval
        }
        return
      }
      case F.InputsWait: {
        const e = about()
        if (e) (this.inputWaits ??= new WeakMap()).set(e.o, { wait: r.int(), at: performance.now() })
        return
      }
      case F.Schema: {
        if (!this.adopt(JSON.parse(new TextDecoder().decode(r.bytes())))) return
        return this.line.open ? undefined : this.hello(true)
      }
      case F.State: return this.life.state(r.int(), r.id())
      case F.Draining: {
        const until = r.int() / 1e6
        const to = r.string()
        this.line.search.drains(until ? to : '')
        return run(() => this.options.draining?.(until ? new Date(until) : undefined, to))
      }
      case F.Done: {
        const context = r.int()
        r.value()
        return this.requests.answer(context, null, r)
      }
      case F.LatestDone: {
        const e = about()
        return e && this.latest.done(e, r.int(), r.int())
      }
      case F.Refused: {
        const context = r.int()
        const e = about()
        const serial = r.int()
        const code = r.int()
        const error = new ServerError(r.string(), code)
        if (context) return this.requests.answer(context, error, r)
        return e && this.latest.refused(e, serial, error, r)
      }
      case F.Reply:
      case F.InterestDone: {
        const context = r.int()
        if (kind === F.InterestDone) r.int()
        const code = r.int()
        const text = r.string()
        return this.requests.answer(context, code ? new ServerError(text, code) : null, r)
      }
      case F.InterestOpened: {
        const handle = r.int()
        r.id()
        r.value()
        return r.bool() ? void this.interests.closed(handle) : undefined
      }
      case F.Adopted: return this.requests.failOver(() => {
        this.view.hear(kind, r)
        this.latest.failOver()
      })
      case F.CaughtUp: return this.requests.caughtUp()
      case F.Called: return void this.calls.called(r)
      case F.Ground: return this.grids.hear(r)
      case F.Aliases: this.line.frame(F.AliasesTaken, 0)
    }
    this.view.hear(kind, r)
  }
}
