// A session's line to its agent. It outlives its connections: each side keeps the frames that the other has not acknowledged, and
// sends them again on the next connection. So all arrive in order, and none twice.

import { Reader, Writer, hex, skip, unhex } from './codec.js'
import { ServerError } from './errors.js'
import { F } from './frames.js'
import { dial, type Link } from './link.js'
import { Clock } from './time.js'

/** What the session does with its line. */
interface Ends {
  /** Says hello on a connection that has no session yet. */
  hello(): void
  /** A frame came that is not about the line. */
  hear(kind: F, r: Reader): void
  /** The connection was lost, or does not answer; or all is well again. */
  connected(yes: boolean): void
  /** The agent has ended the session, or does not know it any more. */
  ended(why: ServerError): void
  /** What came cannot be read. */
  fail(why: ServerError): void
}

/** What a page needs to come back to its session. */
export interface Pass {
  id: string
  token: string
  /** How long the agent keeps a session without a connection. */
  linger: number
  /** The time between two heartbeats. */
  beat: number
  /** Where the session is, if it has moved. */
  url?: string
}

/** How long an answer may take before the agent is asked for a sign of life, and then that. */
const doubtAfter = 500
/** It begins to dial so often, without waiting for what it began before, and after some time up to so rarely. */
const dialEvery = 250
const dialHard = 5000
const dialRarely = 2000
/**
 * How long after a WebTransport the next one is tried. Browsers hold each one that fails against the page for minutes, and slow down those
 * that follow. Meanwhile WebSocket is tried.
 */
const transportEvery = 1000
/** After how long a session that had to move to WebSocket tries to move back. */
const moveBack = 10000
/** How much longer than the agent a client believes in its session: their clocks begin at different times. */
const grace = 5000

export class Line {
  readonly clock = new Clock()
  carrier: Link['carrier'] = 'websocket'
  /** The session is on this connection. */
  open = false
  /** The agent has the session, or had it when the connection was lost. Until then frames wait: a hello comes first. */
  private begun = false

  private link?: Link
  private pass: Pass = { id: '', token: '', linger: 0, beat: 2000 }
  /** The agent's stream begins with the next connection. */
  private anew = false
  /** A session takes the place of one that has ended. */
  private again = false
  private over = false

  private out = new Writer()
  private queued = 0 // frames in out
  private sent = 0 // frames before these
  private kept: { b: Uint8Array<ArrayBuffer>; from: number; end: number }[] = [] // what the agent has not acknowledged
  private received = 0
  private rest = new Uint8Array()

  private heardAt = 0
  private doubtful = false
  private doubting?: ReturnType<typeof setTimeout>
  private leaving?: ReturnType<typeof setTimeout>
  private timers: ReturnType<typeof setTimeout>[] = []

  private searching = false
  private began = 0 // when the search did
  private transport = 0 // when to try the next WebTransport
  private best?: Link['carrier'] // what carried the session first
  private wait = dialEvery
  private next = 0 // when to dial again

  constructor(private url: string, private schema: string, private only: Link['carrier'] | undefined, private ends: Ends) {}

  /** Makes the first connection. */
  async start(): Promise<void> {
    this.use(await this.dial(this.only))
  }

  /** Comes back to the session of the page before. */
  resume(pass: Pass): void {
    this.pass = pass
    this.anew = true
    this.leave()
    this.search()
  }

  /** Begins a new session in place of one that has ended. */
  restart(): void {
    this.drop()
    clearTimeout(this.leaving)
    this.link?.close()
    this.link = undefined
    this.pass.token = ''
    this.pass.url = undefined
    this.begun = false
    this.queued = 0
    this.out.take()
    this.kept = []
    this.again = true
    this.search()
  }

  close(): void {
    this.flush()
    this.over = true
    this.drop()
    clearTimeout(this.leaving)
    this.link?.close()
  }

  /** What brings a page back after a reload; undefined if nothing does. */
  get returns(): Pass | undefined {
    return this.pass.token ? this.pass : undefined
  }

  /** Whether there was a session. */
  get known(): boolean {
    return !!this.pass.id
  }

  /** Whether values can be sent that may be lost. */
  get datagrams(): boolean {
    return this.open && !!this.link!.sendDatagram
  }

  // Out.

  /** Begins a frame; its members follow. */
  frame(kind: F, members: number): Writer {
    if (!this.queued++) queueMicrotask(() => this.flush())
    return this.out.array(members + 1).int(kind)
  }

  datagram(b: Uint8Array<ArrayBuffer>): void {
    this.link!.sendDatagram!(b)
    this.expect()
  }

  /** Sends a hello, which comes before all other frames. */
  greet(w: Writer): void {
    this.sent++
    this.link!.send(w.take())
  }

  private flush(): void {
    if (!this.queued || !this.begun) return
    const b = this.out.take()
    this.kept.push({ b, from: this.sent, end: (this.sent += this.queued) })
    this.queued = 0
    if (!this.open) return
    this.link!.send(b)
    this.expect()
  }

  private acknowledged(frames: number): void {
    this.kept = this.kept.filter(x => x.end > frames)
  }

  private ping(): Writer {
    return this.frame(F.Ping, 1).int(Math.round(performance.now() * 1000))
  }

  /** Asks for the agent's time: some times at the start, then every five seconds. */
  private tick(left: number): void {
    if (this.datagrams) this.datagram(new Writer().array(2).int(F.Ping).int(Math.round(performance.now() * 1000)).take())
    else this.ping()
    this.timers[0] = setTimeout(() => this.tick(left - 1), left > 0 ? 200 : 5000)
  }

  /** Shows that the client is alive, and what it has received. */
  private beat(): void {
    this.link!.send(new Writer().array(2).int(F.Heartbeat).int(this.received).take())
    if (performance.now() - this.heardAt > 1000) this.ping()
    this.timers[1] = setTimeout(() => this.beat(), this.pass.beat)
  }

  // In.

  private hear(f: () => void): void {
    clearTimeout(this.doubting)
    this.doubting = undefined
    this.heardAt = performance.now()
    if (this.doubtful) {
      this.doubtful = false
      if (this.open) this.ends.connected(true)
    }
    try {
      f()
    } catch (error) {
      console.error('otpd:', error)
      this.ends.fail(new ServerError(`what the server sent cannot be read: ${(error as Error).message}`, 0))
    }
  }

  private stream(b: Uint8Array): void {
    const { link } = this
    if (this.rest.length) {
      const both = new Uint8Array(this.rest.length + b.length)
      both.set(this.rest)
      both.set(b, this.rest.length)
      b = both
    }
    let at = 0
    for (let end; at < b.length && (end = skip(b, at)) > 0; at = end) {
      this.received++
      this.take(b.subarray(at, end))
      if (this.over || this.link !== link) return
    }
    this.rest = b.slice(at)
  }

  private take(b: Uint8Array): void {
    const r = new Reader(b)
    r.array()
    const kind: F = r.int()
    switch (kind) {
      case F.Welcome: {
        this.pass.id = r.id()
        r.bytes()
        r.int()
        this.pass.beat = Math.min(2000, r.int() / 3 || 2000)
        this.carry()
        return this.ends.hear(kind, r)
      }
      case F.Token:
        this.pass.token = hex(r.bytes())
        this.pass.linger = r.int()
        return
      case F.Returned: {
        this.received-- // it is no part of the stream
        this.pass.token = hex(r.bytes())
        const had = r.int()
        if (this.anew) this.sent = had
        this.anew = false
        this.acknowledged(had)
        for (const x of this.kept) {
          let at = 0
          for (let n = x.from; n < had; n++) at = skip(x.b, at)
          this.link!.send(x.b.slice(at))
        }
        return this.carry()
      }
      case F.Moving: {
        this.received-- // nor is this
        const to = new URL(this.url, globalThis.location?.href)
        to.host = r.string()
        this.pass.url = to.href
        this.drop(true)
        this.link!.close()
        this.link = undefined
        return void this.search()
      }
      case F.Eject: {
        const reason = r.int()
        return this.ends.ended(new ServerError(r.string(), 0, reason))
      }
      case F.Acknowledged: return this.acknowledged(r.int())
      case F.Pong: {
        const [t1, t2, t3] = [r.int() / 1000, Number(r.bigint()) / 1e6, Number(r.bigint()) / 1e6]
        return this.clock.sample(t1, t2, t3, performance.now())
      }
    }
    this.ends.hear(kind, r)
  }

  // Connections.

  /** The session goes on, on the present connection. */
  private carry(): void {
    this.open = this.begun = true
    clearTimeout(this.leaving)
    this.began = 0
    this.wait = dialEvery
    this.beat()
    this.tick(5)
    this.best ??= this.carrier
    if (this.best !== this.carrier && this.best === 'webtransport') this.timers[2] = setTimeout(() => this.attempt(true), moveBack)
    this.flush()
    this.ends.connected(true)
  }

  private async dial(carrier?: Link['carrier']): Promise<Link> {
    let link: Link | undefined
    const mine = (f: () => void) => {
      if (link && link === this.link && !this.over) f()
    }
    link = await dial(this.pass.url ?? this.url, carrier, {
      stream: b => mine(() => this.hear(() => this.stream(b))),
      datagram: b => mine(() => this.hear(() => {
        for (let at = 0, end; at < b.length && (end = skip(b, at)) > 0; at = end) this.take(b.subarray(at, end))
      })),
      closed: (reason, text) => mine(() => this.lost(reason, text)),
    })
    return link
  }

  /** Moves to another connection, and asks for the session there. */
  private use(link: Link): void {
    this.drop(true)
    this.link?.close()
    this.link = link
    this.carrier = link.carrier
    const { id, token } = this.pass
    if (token) {
      const w = new Writer().array(this.anew ? 6 : 4).int(F.Return).id(id).bytes(unhex(token)).int(this.received)
      link.send((this.anew ? w.bool(true).bytes(unhex(this.schema)) : w).take())
    } else {
      this.sent = this.received = 0
      this.ends.hello()
    }
    this.expect()
  }

  private lost(reason: number, text: string): void {
    this.drop()
    this.link = undefined
    if (reason || !(this.pass.token || this.again)) this.ends.ended(new ServerError(text || 'the connection is lost', 0, reason))
    else this.search()
  }

  /** The session has no connection any more. If it has the next one already, the game need not hear of it. */
  private drop(quietly = false): void {
    this.timers.forEach(clearTimeout)
    clearTimeout(this.doubting)
    this.doubting = undefined
    this.doubtful = false
    this.rest = new Uint8Array()
    if (!this.open) return
    this.open = false
    if (this.over) return
    this.leave()
    if (!quietly) this.ends.connected(false)
  }

  /** Gives the session up when the agent has done so. */
  private leave(): void {
    this.leaving = setTimeout(() => this.ends.ended(new ServerError('the connection is lost', 0)), this.pass.linger + grace)
  }

  /** Notes that something was sent which the agent answers. */
  private expect(): void {
    this.doubting ??= setTimeout(() => {
      if (this.open) this.ping()
      this.doubting = setTimeout(() => {
        this.doubtful = true
        if (this.begun) this.ends.connected(false)
        this.search()
      }, doubtAfter)
    }, doubtAfter)
  }

  private get needs(): boolean {
    return !this.over && (!this.link || this.doubtful) && !!(this.pass.token || this.again)
  }

  /** Dials until there is a connection that answers. */
  private async search(): Promise<void> {
    if (this.searching) return
    this.searching = true
    while (this.needs) {
      const now = performance.now()
      if (now >= this.next) {
        this.began ||= now
        if (now - this.began > dialHard) this.wait = Math.min(2 * this.wait, dialRarely)
        this.next = now + this.wait * (0.5 + Math.random())
        this.attempt()
      }
      await new Promise(resolve => setTimeout(resolve, this.next - now))
    }
    this.searching = false
  }

  /** Makes a connection, and moves there if that is still needed; or better. */
  private async attempt(better = false): Promise<void> {
    const now = performance.now()
    const transport = (this.only ?? this.best) !== 'websocket' && now >= this.transport
    if (transport) this.transport = now + transportEvery
    else if (this.only === 'webtransport' || better) return
    try {
      const link = await this.dial(transport ? 'webtransport' : 'websocket')
      if (this.needs || (better && this.open && link.carrier !== this.carrier)) this.use(link)
      else link.close()
    } catch {
      // the next one may get through
    }
  }
}
