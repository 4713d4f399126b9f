// Where, when and by which carrier a session dials.

import { beside, cluster, shuffled } from './address.js'
import { carriers, patience, type Carrier, type Link } from './link.js'

// All times are milliseconds.

/** Attempts start this often, without waiting for earlier ones. After dialHard the interval grows to dialRarely. */
const dialEvery = 250
const dialHard = 5000
const dialRarely = 2000
/** How long one attempt may take, and how many are open at once. */
const dialTime = 10000
const dialMost = 4
/**
 * For how long an open attempt keeps others of its way from starting: they would only add to a busy server's work.
 * A page cannot tell that from a dead path, but browsers open one WebSocket to a host at a time anyway (RFC 6455, 4.1).
 */
const dialBusy = 2000
/** How soon after the first attempt the session is also sought where it goes on if its daemon has died. */
const dialHeir = 50
/**
 * The least time between two attempts by WebTransport; WebSocket is tried meanwhile. Browsers count each failed one against the page for
 * minutes, and delay those that follow.
 */
const transportEvery = 1000
/** When a session that had to fall back to WebSocket tries WebTransport again. */
const moveBack = 10000
/** How long a session dials only its own daemon before it also asks the others. */
const elsewhereAfter = 3000
/** How often the addresses of the cluster are fetched again. Until there are any, the interval doubles from dialTime. */
const refreshEvery = 300000

/** What the search needs of its line. */
interface Seeker {
  /** Whether it needs another connection. */
  needs(): boolean
  /** Whether it has a session to return to. */
  returns(): boolean
  dial(url: string, carrier: Carrier, signal: AbortSignal): Promise<Link>
  /** Offers a connection, which the line uses or closes. `better`: it replaces one that works. */
  offer(link: Link, better: boolean): void
}

export class Search {
  /** The daemon that has the session, or had the last one. */
  at: string
  /** Where a draining server has told its players to continue. */
  successor?: string
  /** Where the session goes on if its daemon dies. */
  heirs: string[] = []

  /** The other daemons of the cluster. */
  private others: string[] = []
  /** How many attempts this search has made. */
  private tries = 0
  /** When the addresses of the cluster are fetched again, and how much later once more if that brings none. */
  private due = 0
  private delay = dialTime
  /** The address of the next attempt, if one is likelier than the rest. */
  private first?: string
  private turn = 0
  /** The address of the last attempt. */
  private last?: string
  /** The open attempts, the oldest first, with their address and carrier. */
  private open = new Map<AbortController, string>()
  /** Those by WebSocket that are younger than dialBusy. */
  private young = new Set<AbortController>()
  /** Ends the race for a first connection. */
  private racing?: (winner?: Link) => void
  private running = false
  private began = 0
  private wait = dialEvery
  private next = 0
  /** What carried the first session. */
  private best?: Carrier
  /** When WebTransport may be tried next. */
  private transport = 0
  private penalty = moveBack

  /** @param roams the game can log in again, so another daemon is of use to it. */
  constructor(private given: string[], private only: Carrier | undefined, private roams: boolean, private line: Seeker) {
    this.at = given[0]!
  }

  /** The ways to try for the first connection, in order. */
  ways(): [string, Carrier][] {
    return this.given.flatMap(url => carriers(url, this.only).map(carrier => [url, carrier] as [string, Carrier]))
  }

  /**
   * Makes a first connection. Each way is tried once, without waiting for those before it to fail. It removes the ways that have failed or
   * succeeded, and rejects if none is left. It returns nothing if it is abandoned.
   */
  race(ways: [string, Carrier][]): Promise<Link | undefined> {
    return new Promise((resolve, reject) => {
      const left = [...ways]
      let timer: ReturnType<typeof setTimeout>
      let over = false
      this.racing = link => {
        over = true
        clearTimeout(timer)
        resolve(link)
      }
      const next = () => {
        clearTimeout(timer)
        const way = this.open.size < dialMost && left.shift()
        if (!way) return
        timer = setTimeout(next, way[1] === 'websocket' ? dialEvery : patience)
        this.dial(...way).then(link => {
          if (over) return link.close()
          ways.splice(ways.indexOf(way), 1)
          this.abandon(link)
        }, error => {
          if (over) return
          ways.splice(ways.indexOf(way), 1)
          if (ways.length) next()
          else reject(error)
        })
      }
      next()
    })
  }

  /** Dials until the line has a connection that answers. */
  async run(): Promise<void> {
    if (this.running) return
    this.running = true
    while (this.line.needs()) {
      const now = performance.now()
      if (now >= this.next) {
        this.began ||= now
        if (now - this.began > dialHard) this.wait = Math.min(2 * this.wait, dialRarely)
        this.next = now + (this.tries || !this.heirs.length ? this.wait : dialHeir) * (0.5 + Math.random())
        void this.attempt((this.last = this.where(now)), false)
        this.tries++
      }
      await new Promise(resolve => setTimeout(resolve, this.next - now))
    }
    this.running = false
  }

  /** Ends the search: the session is on this link. Returns the timer that moves it back to WebTransport, if it had to leave that. */
  found(link: Link): ReturnType<typeof setTimeout> | undefined {
    if (link.url !== this.at) {
      this.due = 0
      this.successor = undefined
    }
    this.at = link.url
    this.first = undefined
    this.reset()
    this.best ??= link.carrier
    if (link.carrier === this.best || this.best === 'websocket') return
    return setTimeout(() => this.attempt(this.at, true), Math.max(moveBack, this.transport - performance.now()))
  }

  /** The daemon answers again, so the next search starts afresh. */
  reset(): void {
    this.abandon()
    this.began = this.tries = 0
    this.wait = dialEvery
  }

  /** Gives up all open attempts. A race ends with `winner`. */
  abandon(winner?: Link): void {
    this.racing?.(winner)
    for (const [stop] of this.open) stop.abort()
  }

  /** Learns the addresses of the cluster, unless they are fresh. They have to be known before the session's daemon dies. */
  refresh(): void {
    if (!this.roams || performance.now() < this.due) return
    this.due = performance.now() + this.delay
    this.delay = Math.min(2 * this.delay, refreshEvery)
    void cluster(this.at).then(all => {
      if (!all.length) return
      this.others = all
      this.due = performance.now() + refreshEvery
    })
  }

  /** The daemon at `from` says that the session is at another one. */
  moved(from: string, to: string): void {
    this.first = this.at = beside(from, to)
    this.due = 0
  }

  /** The daemon names its heirs. */
  inherit(to: string[]): void {
    this.heirs = to.map(one => beside(this.at, one))
  }

  /** The daemon is draining, and names where to continue. Empty: it names nothing, or keeps running after all. */
  drains(to: string): void {
    try {
      this.successor = to ? beside(this.at, to) : undefined
    } catch {
      // The operator's text is not an address. The game gets it all the same.
    }
  }

  /** Prepares for a new session. It starts where the server said, or else at `here`, a daemon that has just answered and takes players. */
  restart(here?: string): void {
    this.first = this.successor ?? here
    this.others.push(...this.heirs.splice(0)) // they may have joined since the list was fetched
    this.due = 0
  }

  /** Avoids WebTransport, each time for twice as long: one has opened and then carried nothing. */
  mute(): void {
    if (this.only) return
    this.transport = performance.now() + this.penalty
    this.penalty = Math.min(2 * this.penalty, refreshEvery)
  }

  private where(now: number): string {
    const { first } = this
    this.first = undefined
    if (first) return first
    if (this.line.returns() && !(this.roams && now - this.began > elsewhereAfter)) return [this.at, ...this.heirs][this.tries % (this.heirs.length + 1)]!
    // Players may be unable to reach the addresses that the cluster knows, so those get only every other attempt.
    const all = this.turn++ % 2 && this.others.length ? this.others : [...new Set([this.successor ?? this.at, ...this.heirs, ...this.given])]
    return shuffled(all).find(url => url !== this.last) ?? all[0]! // by chance alone a dead one could get many attempts in a row
  }

  private async attempt(url: string, better: boolean): Promise<void> {
    const now = performance.now()
    const allowed = (better || now >= this.transport) && (this.only ?? this.best) !== 'websocket'
    const carrier = carriers(url, this.only).find(c => (c === 'websocket' ? !better : allowed))
    if (!carrier || [...this.young].some(stop => this.open.get(stop) === carrier + url)) return
    if (carrier === 'webtransport') this.transport = now + transportEvery
    if (this.open.size >= dialMost) {
      // The oldest attempt of each way is kept if possible, so that a slow handshake can complete.
      const ways = [...this.open.values()]
      const old = [...this.open.keys()][Math.max(0, ways.findIndex((way, i) => ways.indexOf(way) < i))]!
      this.open.delete(old)
      old.abort()
    }
    try {
      this.line.offer(await this.dial(url, carrier), better)
    } catch {
      // the next attempt may get through
    }
  }

  private dial(url: string, carrier: Carrier): Promise<Link> {
    const stop = new AbortController()
    const late = setTimeout(() => stop.abort(), dialTime)
    const aging = setTimeout(() => this.young.delete(stop), dialBusy)
    this.open.set(stop, carrier + url)
    if (carrier === 'websocket') this.young.add(stop)
    return this.line.dial(url, carrier, stop.signal).finally(() => {
      clearTimeout(late)
      clearTimeout(aging)
      this.young.delete(stop)
      this.open.delete(stop)
    })
  }
}
