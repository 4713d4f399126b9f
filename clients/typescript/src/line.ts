// A session's line to its agent. It outlives its connections: each side keeps the frames that the other has not acknowledged, and
// sends them again on the next connection. So all arrive in order, and none twice.

import { Reader, Writer, hex, skip, unhex } from './codec.js'
import { ServerError } from './errors.js'
import { F } from './frames.js'
import { dial, patience, type Carrier, type Link } from './link.js'
import { Search } from './search.js'
import { Clock } from './time.js'
import { visit } from './visit.js'

/** What the session does with its line. */
interface Ends {
  /** Says hello on a connection that has no session yet. */
  hello(): void
  /** A frame came that is not about the line. */
  hear(kind: F, r: Reader, datagram?: boolean): void
  /** The connection was lost, or does not answer; or all is well again. */
  connected(yes: boolean): void
  /** The agent has ended the session, or does not know it any more. */
  ended(why: ServerError): void
  /** What came cannot be read, or the first session does not begin. */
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
  /** The daemon that has the session. */
  url: string
}

/** How long an answer may take before the agent is asked for a sign of life, and then that. */
const doubtAfter = 500
/** The same if the session has an heir: WebTransport does not tell that a daemon has died, and the player would wait for nothing else. */
const doubtWithHeir = 350
/** Both grow by up to this factor: a slow link may deliver nothing until a large TLS record is complete, on each new connection. */
const mostSlack = 4
/** How long the stream may stay silent although datagrams arrive. The agent acknowledges every frame within about 5 s. */
const stalledAfter = 10000
/** How early a rest ends. A hidden tab runs its timers only at whole seconds, and would otherwise just miss one. */
const restEarly = 30
/** How much longer than the agent a client believes in its session: their clocks begin at different times. */
const grace = 5000
/** How long the first session may take to begin once no other connection is left to try. It is generous, because the server may be busy. */
const welcomeWithin = 30000

function joined(first: Uint8Array, second: Uint8Array): Uint8Array<ArrayBuffer> {
  const both = new Uint8Array(first.length + second.length)
  both.set(first)
  both.set(second, first.length)
  return both
}

export class Line {
  readonly clock = new Clock()
  readonly search: Search
  carrier: Carrier = 'websocket'
  /** The session is on this connection. */
  open = false
  /** The agent has the session, or had it when the connection was lost. Until then frames wait: a hello comes first. */
  private begun = false

  private link?: Link
  private pass = { id: '', token: '', linger: 0, beat: 2000 }
  /** If the agent's stream begins again with the next connection: the fingerprint of the page's schema. */
  private anew = ''
  /** A session takes the place of one that has ended. */
  private again = false
  private over = false
  /** Something has come on this connection's stream. */
  private answered = false
  /** Tells `start` whether the connection that it tries works. */
  private trial?: (works: boolean) => void

  private out = new Writer()
  private queued = 0 // frames in out
  private sent = 0 // frames before these
  private kept: { b: Uint8Array<ArrayBuffer>; from: number; end: number }[] = [] // what the agent has not acknowledged
  private received = 0
  private rest = new Uint8Array()

  private heardAt = 0
  private beatAt = 0
  /** The ping that went with the last heartbeat, in microseconds; 0: none did. Its pong may put off the next one. */
  private beatPing = 0
  /** When the first frame was sent after which nothing has come on the stream; 0: there is none. */
  private owed = 0
  private doubtful = false
  /** Doubles with each silent connection that is replaced, until a pong comes. */
  private slack = 1
  /** A ping has asked for a sign of life, and nothing has come since. */
  private probed = false
  private doubting?: ReturnType<typeof setTimeout>
  private leaving?: ReturnType<typeof setTimeout>
  private timers: (ReturnType<typeof setTimeout> | undefined)[] = []

  /** @param roams see Search. */
  constructor(addresses: string[], only: Carrier | undefined, roams: boolean, private ends: Ends) {
    this.search = new Search(addresses, only, roams, {
      needs: () => this.needs,
      returns: () => !!this.pass.token,
      dial: (url, carrier, signal) => this.dial(url, carrier, signal),
      offer: (link, better) => (this.needs || (better && this.open && link.carrier !== this.carrier) ? this.use(link) : link.close()),
    })
  }

  /** Makes the first connection. One that opens and then carries nothing counts as failed: soon, if there is another way to try. */
  async start(): Promise<void> {
    const ways = this.search.ways()
    while (!this.over) {
      const link = await this.search.race(ways)
      if (!link || this.over) return link?.close()
      this.use(link)
      const works = !ways.length || await new Promise(resolve => {
        this.trial = resolve
        this.leaving = setTimeout(resolve, patience)
      })
      this.trial = undefined
      if (works) {
        const silent = () => this.ends.fail(new ServerError(`The server at ${link.url} does not answer.`, 0))
        if (!this.over && !this.known) this.leaving = setTimeout(silent, welcomeWithin)
        return
      }
      clearTimeout(this.leaving)
      this.hangUp()
    }
  }

  /** Comes back to the session of the page before. The agent compares the fingerprint `schema` with that of the session. */
  resume(pass: Pass, schema: string): void {
    this.pass = { id: pass.id, token: pass.token, linger: pass.linger, beat: pass.beat }
    this.search.at = pass.url
    this.anew = schema
    this.leave()
    void this.search.run()
  }

  /** Begins a new session in place of one that has ended. `refused`: the daemon takes no players now. */
  restart(refused: boolean): void {
    this.search.restart(refused ? undefined : this.link?.url)
    this.hangUp(true)
    clearTimeout(this.leaving)
    this.pass.token = this.anew = ''
    this.begun = false
    this.discard()
    this.again = true
    void this.search.run()
  }

  close(): void {
    this.flush()
    this.over = true
    this.search.abandon()
    this.trial?.(true)
    this.hangUp()
    clearTimeout(this.leaving)
  }

  /** What brings a page back after a reload; undefined if nothing does. */
  get returns(): Pass | undefined {
    return this.pass.token ? { ...this.pass, url: this.search.at } : undefined
  }

  /** For how many milliseconds the session can be resumed after its connection is lost. */
  get resumesWithin(): number {
    return this.pass.linger + grace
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

  /** Sends the frames that wait. `heartbeat` shares their packet, and is not kept. */
  private flush(heartbeat?: Uint8Array): void {
    if (!this.queued || !this.begun) return
    const b = this.out.take()
    this.kept.push({ b, from: this.sent, end: (this.sent += this.queued) })
    this.queued = 0
    if (!this.open) return
    this.link!.send(heartbeat ? joined(heartbeat, b) : b)
    this.owed ||= performance.now()
    this.expect()
  }

  /** Forgets the frames that the agent has not acknowledged. */
  private discard(): void {
    this.queued = 0
    this.out.take()
    this.kept = []
  }

  private acknowledged(frames: number): void {
    this.kept = this.kept.filter(x => x.end > frames)
  }

  /** Sends a ping on the stream, and returns its time in microseconds. */
  private ping(): number {
    const t1 = Math.round(performance.now() * 1000)
    this.frame(F.Ping, 1).int(t1)
    return t1
  }

  /** Asks for the agent's time: some times at the start, then every five seconds, unless pings go with the heartbeats. */
  private tick(left: number): void {
    if (left >= 0 || !this.beatPing) {
      if (this.datagrams) this.datagram(new Writer().array(2).int(F.Ping).int(Math.round(performance.now() * 1000)).take())
      else this.ping()
    }
    this.search.refresh()
    this.timers[0] = setTimeout(() => this.tick(left - 1), left > 0 ? 200 : 5000)
  }

  /** Shows that the client is alive, and what it has received. */
  private beat(): void {
    const now = (this.beatAt = performance.now())
    if (this.datagrams && this.owed && now - this.owed > stalledAfter && now - this.heardAt < stalledAfter) {
      this.search.mute()
      this.hangUp()
      return this.lost(0, '')
    }

    const heartbeat = new Writer().array(2).int(F.Heartbeat).int(this.received).take()
    this.beatPing = 0
    if (now - this.heardAt > 1000) {
      this.probed = true
      this.beatPing = this.ping()
      this.flush(heartbeat)
    } else {
      this.link!.send(heartbeat)
    }
    this.beatAfter(this.pass.beat)
  }

  /** Schedules the next heartbeat, so many milliseconds after the last one. */
  private beatAfter(pause: number): void {
    clearTimeout(this.timers[1])
    this.timers[1] = setTimeout(() => this.beat(), this.beatAt + pause - performance.now())
  }

  // In.

  private hear(f: () => void): void {
    clearTimeout(this.doubting)
    this.doubting = undefined
    // A player who only waits or watches must also notice that the stream has stopped.
    if (!this.probed && this.datagrams && this.search.heirs.length) this.expect()
    this.probed = false
    this.heardAt = performance.now()
    if (this.doubtful) {
      this.doubtful = false
      if (this.open) {
        this.search.reset()
        this.ends.connected(true)
      }
    }
    try {
      f()
      // A hidden tab gets few timers, but all messages.
      if (this.open && this.heardAt - this.beatAt > 1.5 * this.pass.beat) this.beat()
    } catch (error) {
      console.error('otpd:', error)
      this.ends.fail(new ServerError(`The server sent something that the client cannot read: ${(error as Error).message}`, 0))
    }
  }

  private stream(b: Uint8Array): void {
    const { link } = this
    this.answered = true
    this.owed = 0
    if (this.trial) clearTimeout(this.leaving)
    this.trial?.(true)
    if (this.rest.length) b = joined(this.rest, b)
    let at = 0
    for (let end; at < b.length && (end = skip(b, at)) > 0; at = end) {
      this.received++
      this.take(b.subarray(at, end))
      if (this.over || this.link !== link) return
    }
    this.rest = b.slice(at)
  }

  private take(b: Uint8Array, datagram = false): void {
    const r = new Reader(b)
    const members = r.array() - 1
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
        this.anew = ''
        this.acknowledged(had)
        for (const x of this.kept) {
          let at = 0
          for (let n = x.from; n < had; n++) at = skip(x.b, at)
          this.link!.send(x.b.slice(at))
        }
        this.ends.hear(kind, r)
        return this.carry()
      }
      case F.Adopted: { // the daemon has died, and both streams start again
        this.pass.token = hex(r.bytes())
        this.discard()
        this.sent = this.received = 0
        this.ends.hear(kind, r)
        return this.link && this.carry()
      }
      case F.Heirs: return this.search.inherit(Array.from({ length: r.array() }, () => r.string()))
      case F.Invite: return void visit(this.link!, r.string(), r.bytes())
      case F.Moving: {
        this.received-- // nor is this
        this.search.moved(this.link!.url, r.string())
        this.hangUp(true)
        return void this.search.run()
      }
      case F.Eject: {
        const reason = r.int()
        return this.ends.ended(new ServerError(r.string(), 0, reason))
      }
      case F.Acknowledged: return this.acknowledged(r.int())
      case F.Probe: return this.beat()
      case F.Pong: {
        this.slack = 1
        const [t1, t2, t3] = [r.int(), Number(r.bigint()) / 1e6, Number(r.bigint()) / 1e6]
        if (members > 3 && t1 === this.beatPing) this.beatAfter(r.int() - restEarly)
        return this.clock.sample(t1 / 1000, t2, t3, performance.now())
      }
    }
    this.ends.hear(kind, r, datagram)
  }

  // Connections.

  /** The session goes on, on the present connection. */
  private carry(): void {
    this.open = this.begun = true
    clearTimeout(this.leaving)
    this.timers[2] = this.search.found(this.link!)
    this.beat()
    this.tick(5)
    this.flush()
    this.ends.connected(true)
  }

  private async dial(url: string, carrier: Carrier, signal: AbortSignal): Promise<Link> {
    let link: Link | undefined
    const mine = (f: () => void) => {
      if (link && link === this.link && !this.over) f()
    }
    link = await dial(url, carrier, {
      stream: b => mine(() => this.hear(() => this.stream(b))),
      datagram: b => mine(() => this.hear(() => {
        // One that overtakes the answer to a return may have other aliases.
        for (let at = 0, end; this.open && at < b.length && (end = skip(b, at)) > 0; at = end) this.take(b.subarray(at, end), true)
      })),
      closed: (reason, text) => mine(() => this.lost(reason, text)),
    }, signal)
    return link
  }

  /** Moves to another connection, and asks for the session there. */
  private use(link: Link): void {
    if (this.link?.sendDatagram && !this.answered) this.search.mute()
    if (this.doubtful) this.slack = Math.min(2 * this.slack, mostSlack)
    this.hangUp(true)
    this.search.abandon()
    this.link = link
    this.answered = false
    this.carrier = link.carrier
    const { id, token } = this.pass
    if (token) {
      const w = new Writer().array(this.anew ? 6 : 4).int(F.Return).id(id).bytes(unhex(token)).int(this.received)
      link.send((this.anew ? w.bool(true).bytes(unhex(this.anew)) : w).take())
    } else {
      this.sent = this.received = 0
      this.ends.hello()
    }
    this.expect()
  }

  private lost(reason: number, text: string): void {
    this.drop(!!reason) // the game hears of an ended session when its requests are held back
    this.link = undefined
    if (this.trial && !reason) this.trial(false)
    else if (reason || !(this.pass.token || this.again)) this.ends.ended(new ServerError(text, 0, reason))
    else void this.search.run()
  }

  /** Closes the connection. The session goes on. */
  private hangUp(quietly = false): void {
    const { link } = this
    this.link = undefined
    link?.close()
    this.drop(quietly)
  }

  /** The session has no connection any more. If it has the next one already, the game need not hear of it. */
  private drop(quietly = false): void {
    this.timers.forEach(clearTimeout)
    clearTimeout(this.doubting)
    this.doubting = undefined
    this.doubtful = false
    this.owed = 0
    this.rest = new Uint8Array()
    const { open } = this
    this.open = false
    if (this.over) return
    if (open) this.leave()
    // One that was to take the place of another is lost, too.
    if (!quietly && this.begun) this.ends.connected(false)
  }

  /** Gives the session up when the agent has done so. */
  private leave(): void {
    this.leaving = setTimeout(() => this.ends.ended(new ServerError('', 0)), this.resumesWithin)
  }

  /** Notes that something was sent which the agent answers. */
  private expect(): void {
    const wait = this.slack * (this.search.heirs.length ? doubtWithHeir : doubtAfter)
    this.doubting ??= setTimeout(() => {
      this.probed = true
      if (this.open) this.ping()
      this.doubting = setTimeout(() => {
        this.doubtful = true
        if (this.begun) this.ends.connected(false)
        void this.search.run()
      }, wait)
    }, wait)
  }

  private get needs(): boolean {
    return !this.over && (!this.link || this.doubtful) && !!(this.pass.token || this.again)
  }
}
