// Interests: the zones that the client asks to see. They outlive a session: the next one opens them again.

import { ServerError, notReady } from './errors.js'
import { F } from './frames.js'
import type { Gate, Run } from './gate.js'
import type { Line } from './line.js'
import { reopening, sleep, type Requests } from './requests.js'
import type { Thing } from './schema.js'
import { checkParent, checkSize, checkZone, checked } from './values.js'
import type { View } from './view.js'

/** A wish to see the objects in some zones. */
export interface Interest {
  /** Changes what is seen; what is in both stays in view. */
  alter(parent: string, ...zones: number[]): Promise<void>
  close(): Promise<void>
  /** Resolves with the error if the library cannot reopen it: code 11 if it is no longer allowed. The interest is closed then. */
  readonly dropped: Promise<ServerError>
}

/** What an interest asks for: zones below the object `id`, or what is around it. */
export type Wish = { id: string; zones: number[] } | { id: string; outer: number }

interface Open {
  /** What the server has agreed to. */
  wish?: Wish
  /** The last session that was asked for it. */
  session?: number
  /** If a login has opened it: which run, and its wish as text. */
  run?: Run
  origin?: string
  /** The server has closed it, and it waits for its parent to be restored. */
  orphaned?: boolean
  /** See Interest.dropped. */
  dropped?: Promise<ServerError>
  drop?(why: ServerError): void
}

/** The greatest handle of a client's interest. */
const handles = 32767
/** How often, and after how many milliseconds, an interest is asked for again while the world is being restored. */
const retries = 120
const retryAfter = 500

export class Interests {
  /** How many sessions there were before this one. */
  session = 0
  private handle = 0
  private all = new Map<number, Open>()

  constructor(private line: Line, private requests: Requests, private view: View, private gate: Gate) {}

  /** @param who see Gate.pass. */
  open(who: object, parent: string, zones: number[]): Promise<Interest> {
    return this.add(who, inZones(parent, zones))
  }

  follow(who: object, o: Thing, outer: number): Promise<Interest> {
    if (!this.view.of(o).owned) throw notOwned(o.type)
    checked({ is: 'int', min: 0, max: 255 }, outer, 'The number of outer parents')
    return this.add(who, { id: o.id, outer })
  }

  /** Opens again what the session before had open. */
  reopen(): void {
    for (const [handle, x] of this.all) if (x.wish && x.session !== this.session) void this.again(handle, x, retries)
  }

  /** The server has closed an interest. One that the login has opened is asked for again: a shard restarts without ending the session. */
  async closed(handle: number): Promise<void> {
    const { session } = this
    const x = this.all.get(handle)
    if (!x?.origin || x.orphaned) return
    x.orphaned = true
    await sleep(retryAfter) // the reason may be a logout, of which the server tells next
    if (session === this.session && JSON.stringify(x.wish) === x.origin && 'zones' in x.wish!) await this.again(handle, x, retries)
    x.orphaned = false
  }

  /** Asking for an interest after a logout would end the session. */
  loggedOut(): void {
    for (const x of this.all.values()) if (x.orphaned) x.wish = undefined
  }

  /** The interests that the login has opened. A resumed session needs them, and its page does not run the login. */
  ofLogin(): [string, Wish][] {
    return [...this.all.values()].flatMap(x => (x.origin && x.wish ? [[x.origin, x.wish] as [string, Wish]] : []))
  }

  /** Opens what ofLogin has returned in the page before. */
  restore(saved: [string, Wish][]): Promise<unknown> {
    return Promise.all(saved.map(([origin, wish]) => {
      const x = { origin, wish }
      return this.again(this.keep(x), x, 0) // connect waits for it
    }))
  }

  private keep(x: Open): number {
    if (this.all.size >= handles) throw new RangeError(`A client cannot have more than ${handles} interests.`)
    do this.handle = (this.handle % handles) + 1
    while (this.all.has(this.handle))
    this.all.set(this.handle, x)
    return this.handle
  }

  private async add(who: object, first: Wish): Promise<Interest> {
    const run = this.gate.runOf(who)
    const origin = run && JSON.stringify(first)
    // Each run of the login opens the same interests. It gets those of the run before, or else they would pile up.
    const earlier = run && [...this.all].find(([, x]) => x.origin === origin && x.run !== run)
    const x: Open = Object.assign(earlier?.[1] ?? {}, { run, origin })
    const handle = earlier?.[0] ?? this.keep(x)
    const dropped = (x.dropped ??= new Promise(resolve => (x.drop = resolve)))
    const ask = (wish: Wish) => this.gate.pass(who, () => this.ask(handle, x, wish))
    try {
      await ask(first)
    } catch (error) {
      if (!x.wish) this.all.delete(handle)
      throw error
    }
    return {
      dropped,
      alter: async (parent, ...zones) => ask(inZones(parent, zones)),
      close: async () => {
        const { session } = this
        if (this.all.get(handle) !== x) return
        this.all.delete(handle)
        if (x.session !== session) return
        await this.requests.done(context => this.line.frame(F.RemoveInterest, 2).int(context).int(handle)).catch(error => {
          if (session === this.session) throw error // or else it has ended with the session
        })
      },
    }
  }

  private async ask(handle: number, x: Open, wish: Wish, mark = 0): Promise<void> {
    if (this.all.get(handle) !== x) throw new ServerError('The interest is closed.', 30)
    const e = this.view.objects.get(wish.id) // the same in the next session, if the client owns it there
    if ('outer' in wish && !e?.owned) throw notOwned('object')
    x.session = this.session
    await this.requests.done(context => {
      if ('outer' in wish) return this.line.frame(F.Follow, 4).int(context).int(handle).int(e!.ref).int(wish.outer)
      return wish.zones.reduce((w, z) => w.int(z), this.line.frame(F.AddInterest, 4).int(context).int(handle).id(wish.id).array(wish.zones.length))
    }, mark)
    x.wish = wish
  }

  /** Asks for an interest that the server no longer has, and drops it if the server does not agree. */
  private async again(handle: number, x: Open, left: number): Promise<void> {
    const { session } = this
    const { wish } = x
    for (; session === this.session && x.wish === wish && this.all.get(handle) === x; left--) {
      try {
        return await this.ask(handle, x, wish!, reopening)
      } catch (error) {
        if (session !== this.session || x.wish !== wish) return
        if (!left || !notReady(error)) {
          if (this.all.delete(handle)) x.drop?.(error as ServerError) // unless the game has closed it meanwhile
          return
        }
      }
      await sleep(retryAfter)
    }
  }
}

function inZones(parent: string, zones: number[]): Wish {
  checkSize('The interest', 18 + 5 * zones.length)
  return { id: checkParent(parent), zones: zones.map(checkZone).sort((a, b) => a - b) }
}

function notOwned(type: string): ServerError {
  return new ServerError(`This client may not follow the ${type}, because it does not own it.`, 11)
}
