// The world as a game uses it: the public methods of a session, and the parts that serve them.

import { Calls } from './calls.js'
import { Classes } from './classes.js'
import { Writer, unhex, type Reader } from './codec.js'
import { ServerError } from './errors.js'
import { F } from './frames.js'
import { Grids } from './grid.js'
import { Listeners, run } from './handlers.js'
import { Interests, type Interest } from './interests.js'
import { Latest } from './latest.js'
import { Line, type Pass } from './line.js'
import type { Link } from './link.js'
import type { Options } from './options.js'
import { Requests } from './requests.js'
import type { Allowed, Game, Handlers, Own, Schema, Thing, Values } from './schema.js'
import type { Clock } from './time.js'
import { View } from './view.js'
import { Writes } from './writes.js'

/** A session with the game's UberDOGs by their names, as in `world.Auth.Login(...)`. */
export type World<G extends Game = Game> = Session<G> & G['uberdogs']

/** Reasons after which it makes sense to log in again: the others say that the client must stay away. */
const passing = [0, 1, 126, 128, 153, 155, 345, 346, 347, 348]

/** Codes after which a login may succeed in a moment: after a restart the server is there before the process that serves logins. */
const soon = [15, 17, 18, 19, 21, 23, 24, 29]

/** A session with its view of the world. */
export class Session<G extends Game = Game> {
  /** The account that is logged in, or ''. */
  account = ''
  /** Resolves when the session has ended, with the reason. */
  readonly closed: Promise<ServerError>

  private line: Line
  private online = true
  /** How many sessions there were before this one. */
  private before = 0
  /** The page was reloaded, and does not know yet who it is. */
  private reloaded = false
  private classes: Classes
  private view: View
  private interests: Interests
  private latest: Latest
  private writes: Writes
  private calls: Calls
  private requests = new Requests()
  private listeners = new Listeners()
  private grids = new Grids()
  private end!: (why: ServerError) => void
  private ready!: (error?: unknown) => void

  /** @internal */
  constructor(url: string, schema: Schema<G>, private options: Options<G>, follows: boolean) {
    this.closed = new Promise(resolve => (this.end = resolve))
    this.line = new Line(url, schema.hash, this.options.carrier, {
      hello: () => this.hello(false),
      hear: (kind, r) => this.hear(kind, r),
      connected: yes => this.connected(yes),
      ended: why => this.ended(why),
      fail: why => this.fail(why),
    })
    this.classes = new Classes(schema, follows, (o, f, arg) => (f.kind === 'call' ? this.calls.call(this.view.of(o), f, arg) : this.writes.put(o, { [f.name]: arg })))
    this.view = new View(this.classes, this.listeners)
    this.interests = new Interests(this.line, this.requests, this.view)
    this.latest = new Latest(this.line, this.view)
    this.writes = new Writes(this.line, this.requests, this.view, this.grids, this.latest)
    this.calls = new Calls(this.line, this.requests, this.view, this.listeners)
    this.adopt(schema)
  }

  /** @internal Connects, or comes back to the session of the page before it was reloaded. */
  async start(url: string): Promise<void> {
    const ready = new Promise<void>((resolve, reject) => (this.ready = e => (e ? reject(e) : resolve())))
    ready.catch(() => {})
    const saved = this.keep(`otpd ${url}`)
    if (saved) {
      this.reloaded = true
      this.requests.context = saved.context
      this.classes.number(saved.names)
      this.line.resume(saved)
    } else await this.line.start()
    await ready
  }

  /**
   * Has the tab remember the session when the page goes, and gives what it remembers. A copy of the tab does not get it. Without a login
   * function the session ends with the page, which will log in again.
   */
  private keep(key: string): (Pass & { context: number; names: string[] }) | undefined {
    try {
      const saved = sessionStorage.getItem(key)
      sessionStorage.removeItem(key)
      addEventListener('pagehide', e => {
        const { returns } = this.line
        if (!this.options.login) e.persisted || this.close()
        else if (returns) sessionStorage.setItem(key, JSON.stringify({ ...returns, context: this.requests.context, names: this.classes.kinds.map(k => k?.name) }))
      })
      return this.options.login && saved && JSON.parse(saved)
    } catch {
      return // no page, or one that may not keep anything
    }
  }

  /** How it is connected. */
  get carrier(): Link['carrier'] {
    return this.line.carrier
  }

  get clock(): Clock {
    return this.line.clock
  }

  /** The server's time in milliseconds since 1970. */
  now(): number {
    return this.clock.time(performance.now())
  }

  /** Says what to do when something happens to objects of a class, or of one that inherits from it. Those that are here enter now. */
  on<K extends string & (keyof G['classes'] | keyof G['uberdogs'])>(type: K, handlers: Handlers<(G['classes'] & G['uberdogs'])[K]>): void {
    const fields = this.classes.named(type)?.named
    for (const name in handlers)
      if (!(fields && (fields.has(name) || 'enter leave move'.includes(name)))) console.warn(`${type} has no field ${name}`)
    this.listeners.add(type, handlers)
    const enter = (handlers as any).enter
    for (const o of this.view.all(type)) if (o.here) run(() => enter?.(o))
  }

  /** All objects of a class that are here. */
  all<K extends string & keyof G['classes']>(type: K): G['classes'][K][] {
    return this.view.all(type)
  }

  /** The object with that id, if it is here. */
  find(id: string): any {
    return this.view.objects.get(id)?.o
  }

  /** Waits for an object of this client's own: its avatar. */
  async own<K extends string & keyof G['classes']>(type: K): Promise<Own<G['classes'][K]>> {
    for (;;) {
      const mine = this.view.all(type).find(o => o.owned)
      if (mine) return mine
      if (this.requests.over) throw this.requests.over
      await this.view.changed()
    }
  }

  /** Shows what is in some zones. Resolves when all that is there has entered. */
  async open(parent: string, ...zones: number[]): Promise<Interest> {
    return this.interests.open(parent, zones)
  }

  /**
   * Shows what is around an object of this client's own, wherever it goes: on a grid the cells around it. With outer the same around so
   * many of the parents above: the street around a tavern.
   */
  async follow(o: Thing, outer = 0): Promise<Interest> {
    return this.interests.follow(o, outer)
  }

  /**
   * Sets fields of an object: all, or none. They have their new values at once, and the old ones again if the server refuses. An object
   * whose position has left its cell is moved to the next one.
   */
  set<O extends Thing>(o: O, values: Values<O>): Promise<void> {
    return this.writes.put(o, values)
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

  /** Says goodbye. */
  close(): void {
    if (!this.requests.over) this.line.frame(F.Disconnect, 0)
    this.fail(new ServerError('closed', 0))
  }

  private hello(early: boolean): void {
    const { schema, server, follows } = this.classes
    if (!early && server !== schema && schema.anonymous) this.adopt(schema) // this server may have another schema than the last one
    // A schema from the first release lacks exact limits. An unknown fingerprint makes the server send its own.
    const hash = early || schema.anonymous ? unhex(schema.hash) : new Uint8Array(32)
    const w = new Writer().array(7).int(F.Hello).string(this.options.version ?? '').bytes(hash)
    // It reads tokens, Moving and schemas as JSON; and Draining, and changes of a schema that is not simply its own.
    this.line.greet(w.string(this.options.meta ?? '').bool(early).bool(false).int(50 | (this.options.draining ? 4 : 0) | (early || follows ? 64 : 0)))
  }

  /** Takes in the server's schema. Returns false if the session has ended because of it. */
  private adopt(server: Schema<unknown>): boolean {
    const why = this.classes.adopt(server)
    for (const o of this.view.adopt().reverse()) (this as any)[o.type] = o
    // Requests that wait have the old field numbers, so a page that follows the change starts another session (126: try again).
    if (why) this.ended(new ServerError(`The server's schema is incompatible with the client's: ${why}`, 0, this.classes.follows ? 126 : 125))
    return !why
  }

  private hear(kind: F, r: Reader): void {
    const about = () => this.view.aliases.get(r.int())
    switch (kind) {
      case F.Welcome: return void this.begin()
      case F.Schema: {
        const text = new TextDecoder().decode(r.bytes())
        // A daemon of the first release sends .dc text, of which only the numbers of classes are read.
        if (text[0] !== '{') this.classes.number([...text.matchAll(/^dclass (\w+)/gm)].map(m => m[1]!))
        else if (!this.adopt(JSON.parse(text))) return
        return this.line.open ? undefined : this.hello(true)
      }
      case F.State:
        r.int()
        this.account = r.id()
        if (this.reloaded) this.ready()
        return
      case F.Draining: {
        const until = r.int() / 1e6
        return run(() => this.options.draining!(until ? new Date(until) : undefined, r.string()))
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
      case F.Called: return void this.calls.called(r)
      case F.Ground: return this.grids.hear(r)
      case F.Aliases: this.line.frame(F.AliasesTaken, 0)
    }
    this.view.hear(kind, r)
  }

  /** Begins a session: the player is logged in, and sees again what the session before has shown. */
  private async begin(): Promise<void> {
    const { before } = this
    try {
      await this.options.login?.(this as unknown as World<G>)
      if (before !== this.before) return // that session has ended meanwhile
      this.interests.reopen()
      this.ready()
    } catch (error) {
      if (before !== this.before) return
      if (before && soon.includes((error as ServerError).code)) return void setTimeout(() => before === this.before && this.begin(), 500)
      this.ready(error)
      this.fail(error instanceof ServerError ? error : new ServerError(`login: ${error}`, 0))
    }
  }

  private connected(yes: boolean): void {
    if (yes !== this.online) run(() => this.options.connected?.(yes))
    this.online = yes
  }

  /** The server has ended the session. If the game can log in again, another one takes its place. */
  private ended(why: ServerError): void {
    if (!this.options.login || !this.line.known || !(passing.includes(why.reason) || (this.reloaded && why.reason === 125))) return this.fail(why)
    this.interests.session = ++this.before
    this.reloaded = false
    this.line.restart()
    this.connected(false)
    this.lose(why)
  }

  private fail(why: ServerError): void {
    if (this.requests.over) return
    this.requests.over = why
    this.line.close()
    this.ready(why)
    this.lose(why)
    this.end(why)
  }

  /** All that waits fails, and all objects leave. */
  private lose(why: ServerError): void {
    this.account = ''
    this.grids.clear()
    this.requests.lose(why)
    this.view.clear()
  }
}
