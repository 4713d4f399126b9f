// Keeps the game's requests from overtaking the login of a new session. The server would refuse them, or end the session.
//
// JavaScript cannot tell which async function a request comes from. So the login function gets a stand-in for the world, and requests that
// are made through it pass. Only requests about interests and UberDOGs ever wait: other objects have left with the old session.

import { ServerError } from './errors.js'
import { abortable } from './requests.js'

/** One run of the game's login function. */
export interface Run {
  /** Its stand-ins for the world and the UberDOGs. */
  keys: Set<object>
  /** Why its session has ended. */
  lost?: ServerError
}

export interface Waiting {
  /** The class and name of a call. */
  call?: string
  signal?: AbortSignal
  /** How many milliseconds it may wait; by default there is no limit. */
  timeout?: number
}

export class Gate {
  /** The session has left the anonymous state. */
  established = false
  /**
   * The calls with which logins have authenticated. They pass until the session is established, for a login that makes them through the
   * game's own variable instead of its argument.
   */
  logins = new Set<string>()
  /** The login that runs in this session. */
  current?: Run

  private closed = false
  /** The login function is on the stack. */
  private inside = false
  private runs = new Set<Run>()
  private held = new Set<() => void>()

  /** The session has ended. Requests wait from now on. */
  close(why: ServerError): void {
    if (this.current) this.current.lost = why
    this.current = undefined
    this.established = false
    this.closed = true
  }

  /** Sends what has waited, in order. */
  open(): void {
    this.closed = false
    for (const send of this.held) send()
  }

  /** Runs the login function. */
  async login(start: (run: Run) => unknown): Promise<void> {
    const run = (this.current = { keys: new Set() })
    this.runs.add(run)
    try {
      let result
      try {
        this.inside = true
        result = start(run)
      } finally {
        this.inside = false
      }
      await result
    } finally {
      this.runs.delete(run)
      if (this.current === run) this.current = undefined
    }
  }

  /** The login on whose behalf a request through `who` is made, if any. */
  runOf(who: object): Run | undefined {
    return this.inside || this.current?.keys.has(who) ? this.current : undefined
  }

  /** Calls `send` now, or when the login is done. `who` is the world or UberDOG through which the game has made the request. */
  pass<T>(who: object, send: () => Promise<T>, { call, signal, timeout }: Waiting = {}): Promise<T> {
    const authenticates = call && this.current && !this.established && (this.runOf(who) || this.logins.has(call))
    if (authenticates) this.logins.add(call)
    if (!this.closed || authenticates || this.runOf(who)) return send()
    // The login of a session that has ended must not log in once more behind that of the next one.
    for (const run of this.runs) if (run.lost && run.keys.has(who)) return Promise.reject(run.lost)
    let undo!: () => void
    return abortable(signal, new Promise<T>((resolve, reject) => {
      const late = timeout && setTimeout(() => reject(new ServerError('The request was not sent, because the player is not logged in again yet.', 16)), timeout)
      undo = () => {
        clearTimeout(late)
        this.held.delete(go)
      }
      const go = () => {
        undo()
        try {
          resolve(send())
        } catch (error) {
          reject(error)
        }
      }
      this.held.add(go)
    })).finally(() => undo())
  }
}
