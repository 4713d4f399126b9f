// The life of a session: it starts or is resumed, the player is logged in, it ends, and another one takes its place.

import type { Classes } from './classes.js'
import { ServerError, notReady, outage, run } from './errors.js'
import { F } from './frames.js'
import type { Gate, Run } from './gate.js'
import type { Grids } from './grid.js'
import type { Interests } from './interests.js'
import type { Latest } from './latest.js'
import type { Line } from './line.js'
import type { OptionsFor } from './options.js'
import { sleep, type Requests } from './requests.js'
import { find, fits, remove, save, type Saved } from './saved.js'
import type { View } from './view.js'

/** Reasons for which a daemon takes no players at the moment: Full, NotReady and Shutdown. */
export const refusals = [1, 126, 155]
/** Reasons after which it makes sense to log in again. The others say that the client must stay away. */
const passing = [...refusals, 0, 128, 153, 345, 346, 347, 348]
/** Reasons for a request that needs a login: BadType and Denied. */
const tooEarly = [108, 113]
/** The state of a session that is logged in. */
const established = 2

// All times are milliseconds.

/** The pause before a failed login runs again. It grows with each failure, up to ten times as much. */
const loginAgain = 500
/** How often the network may fail the first login before `connect` does. */
const firstRetries = 2
/** For how long the first login waits for the cluster, from its first failure on. A failover or an update is over by then. */
const firstPatience = 10_000
/** How often a later login may fail with an error that may or may not be temporary: for about a minute. */
const unclearRetries = 20
/** How long other requests wait for a login that has established the session and then asks the server for nothing. */
const loginIdle = 3000
/** How long a resumed session waits for the objects that it owned. One may have been taken from it meanwhile. */
const ownedWithin = 3000

/** What fetch says in Chromium, Node.js, Safari and Firefox when the network fails. Only this tells its TypeError from a bug in the game. */
const fetchFailed = /^(failed to fetch|fetch failed|terminated$|load failed|network ?error)/i

/** Whether an error of the game's login comes from the network. */
const ofNetwork = (error: any) => error?.name === 'TimeoutError' || (error?.name === 'TypeError' && fetchFailed.test(error.message))

/** What the life of a session is made of. */
export interface Parts {
  line: Line
  gate: Gate
  requests: Requests
  classes: Classes
  view: View
  grids: Grids
  interests: Interests
  latest: Latest
}

export class Life {
  /** The account that is logged in, or ''. */
  account = ''
  readonly closed: Promise<ServerError>
  /** Are called when the client is connected again, and may have missed events. */
  readonly whenBack = new Set<() => void>()

  /** How many sessions have ended. */
  private session = 0
  private online = true
  private loggedIn = false
  /** The saved session, until it is restored. */
  private resuming?: Saved
  /** The id of the session that this page has saved. */
  private left?: string
  /** Removes the listeners of the page and of the game's signal. */
  private listening = new AbortController()
  private end!: (why: ServerError) => void
  private ready!: () => void
  private refuse!: (error: unknown) => void

  /** @param login calls the game's function. `first`: the game does not have the world yet. */
  constructor(private given: string[], private options: OptionsFor<any>, private parts: Parts, private login: (run: Run, first: boolean) => unknown) {
    this.closed = new Promise(resolve => (this.end = resolve))
  }

  /** Connects and logs in, or resumes the session that the page before has saved. */
  start(): Promise<void> {
    const { signal } = this.listening
    const ready = new Promise<void>((resolve, reject) => ((this.ready = resolve), (this.refuse = reject)))
    this.options.signal?.addEventListener('abort', () => this.close(), { signal })
    if (globalThis.document) {
      addEventListener('pagehide', e => this.hide(e.persisted), { signal })
      addEventListener('pageshow', e => e.persisted && this.show(), { signal })
    }
    this.connect().catch(error => {
      this.refuse(error)
      this.close()
    })
    return ready
  }

  /** Ends the session for good. */
  close(why = new ServerError('The world was closed.', 0)): void {
    const { line, requests, gate, latest } = this.parts
    if (requests.over) return
    requests.over = why
    this.listening.abort()
    if (this.left) remove(this.left)
    latest.flush()
    line.frame(F.Disconnect, 0) // or else the server keeps the session for a while
    line.close()
    this.refuse(why)
    this.lose(why)
    gate.open() // what has waited fails now
    this.end(why)
  }

  /** The server has ended the session. If the game can log in again, another one takes its place. */
  ended(why: ServerError): void {
    const { line, gate } = this.parts
    // Whatever ended a saved session is old news to this page.
    const again = this.resuming || passing.includes(why.reason) || (this.session && gate.current && tooEarly.includes(why.reason))
    if (!this.options.login || !line.known || !again) return this.close(why)
    line.restart(refusals.includes(why.reason))
    this.lose(why)
    this.connected(false)
  }

  connected(yes: boolean): void {
    if (yes === this.online || this.parts.requests.over) return
    this.online = yes
    run(() => this.options.connected?.(yes))
    if (yes) for (const listener of this.whenBack) listener()
  }

  /** The server tells the state of the session. */
  state(state: number, account: string): void {
    const { gate, interests } = this.parts
    const lowered = gate.established && state < established
    this.account = account
    gate.established = state >= established
    if (lowered) {
      this.loggedIn = false
      interests.loggedOut()
    }
    if (!this.resuming || this.loggedIn) return
    if (lowered) {
      this.resuming = undefined
      void this.welcomed()
    } else void this.restore(this.resuming)
  }

  /** A session has started: logs the player in, and opens the interests of the session before. */
  async welcomed(): Promise<void> {
    const { session } = this
    const { gate, interests, requests } = this.parts
    for (let failures = 1, unclear = 0, until = 0; session === this.session; failures++) {
      try {
        const login = gate.login(attempt => this.login(attempt, !session))
        if (session) void this.watchLogin()
        await login
        if (session !== this.session) return
        this.loggedIn = true
        interests.reopen()
        gate.open()
        return this.ready()
      } catch (error: any) {
        if (session !== this.session) return
        if (outage(error)) until ||= performance.now() + firstPatience
        const waits = session > 0 || performance.now() < until
        // A SyntaxError may be a proxy's error page that was parsed as JSON, and a missing object may not be restored yet. Both may also last.
        const maybe = error?.name === 'SyntaxError' || (waits && error instanceof ServerError && error.code === 1)
        const retry = error?.retry ?? (maybe ? ++unclear <= unclearRetries : ofNetwork(error) || ((waits || requests.failedOver) && notReady(error)))
        if (!retry || (!waits && failures > firstRetries)) {
          this.refuse(error)
          return this.close(error instanceof ServerError ? error : new ServerError(`The login failed: ${error}`, 0))
        }
      }
      await sleep(loginAgain * Math.min(failures, 10) * (0.5 + Math.random() / 2))
    }
  }

  /** Lets other requests pass if the login seems to wait for one of them: it may have made it through the game's own variable. */
  private async watchLogin(): Promise<void> {
    const { gate, requests } = this.parts
    const { current } = gate
    while (current && current === gate.current) {
      const { context } = requests
      const idle = gate.established && requests.idle
      await sleep(loginIdle)
      if (current === gate.current && idle && context === requests.context) return gate.open()
    }
  }

  private async connect(): Promise<void> {
    const { line, requests, classes, gate } = this.parts
    // This takes a moment in any case, so a connect that is cancelled at once leaves the saved session to the next one.
    const found = await (this.options.login ? find(this.given) : [])
    if (requests.over) return
    const saved = found.filter(x => remove(x.pass.id)).find(x => fits(x, this.options.player))
    if (!saved) return line.start()
    this.resuming = saved
    requests.context = saved.context
    classes.number(saved.names)
    gate.logins = new Set(saved.logins)
    gate.established = saved.established
    line.resume(saved.pass, classes.schema.hash)
  }

  /** Brings a resumed session to where the login had left it. */
  private async restore(saved: Saved): Promise<void> {
    const { session } = this
    const { view, interests } = this.parts
    this.loggedIn = true
    let late = false
    const timeout = sleep(ownedWithin).then(() => (late = true))
    const missing = () => !late && session === this.session && saved.owned.some(([id]) => !view.objects.get(id)?.owned)
    while (missing()) await Promise.race([view.changed(), timeout])
    if (session !== this.session) return
    for (const [id, granted] of saved.owned) if (view.objects.has(id)) view.objects.get(id)!.granted = granted
    await interests.restore(saved.interests)
    if (session !== this.session) return
    this.resuming = undefined
    this.ready()
  }

  /** The page is left, or put into the back-forward cache. */
  private hide(cached: boolean): void {
    const { line, gate, requests, classes, view, interests } = this.parts
    const pass = line.returns
    if (pass && this.options.login && (this.loggedIn || this.resuming)) {
      const { interests: opened, owned } = this.resuming ?? {
        interests: interests.ofLogin(),
        owned: [...view.objects.values()].filter(e => e.owned).map(e => [e.o.id, e.granted] as Saved['owned'][0]),
      }
      this.left = pass.id
      save({
        pass, given: this.given, player: this.options.player, left: Date.now(), established: gate.established, context: requests.context,
        names: classes.kinds.map(k => k?.name), logins: [...gate.logins], interests: opened, owned,
      })
    } else if (!cached) this.close()
  }

  /** The page is back from the back-forward cache. Its saved session must not stay behind for a copy of the tab. */
  private show(): void {
    if (this.left && !remove(this.left)) this.ended(new ServerError('Another page of this tab has taken the session.', 0, 128))
    this.left = undefined
  }

  /** All that waits for an answer fails, and all objects leave. */
  private lose(why: ServerError): void {
    const { gate, grids, requests, view, interests } = this.parts
    interests.session = ++this.session
    this.resuming = undefined
    this.loggedIn = false
    this.account = ''
    gate.close(why)
    grids.clear()
    requests.lose(why)
    view.clear()
  }
}
