// Requests that wait for the server's answer.

import type { Reader } from './codec.js'
import { ServerError } from './errors.js'

/** Settles like `promise`, or rejects with the signal's reason as soon as that is aborted. */
export function abortable<T>(signal: AbortSignal | undefined, promise: Promise<T>): Promise<T> {
  if (!signal) return promise
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort)
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}

export function sleep(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}

/** The bit of a context which says that the library reopens an interest. If that is no longer allowed, the server only refuses it. */
export const reopening = 2 ** 31

type Done = (error: ServerError | null, r?: Reader) => void

export class Requests {
  /** The number of the last request. */
  context = 0
  /** How many sessions have ended. */
  session = 0
  /** Why the world is closed, once it is. */
  over?: ServerError
  /** A daemon has died, and the session went on at another one. */
  failedOver = false
  private waiting = new Map<number, { done: Done; again?: (context: number) => unknown }>()
  /** What was asked of a daemon that has died. */
  private lost: number[] = []

  /** Whether all requests are answered. */
  get idle(): boolean {
    return !this.waiting.size
  }

  /** A number for a request, whose answer `done` gets. `again` repeats one whose effect ends with the session. `mark`: 0 or `reopening`. */
  ask(done: Done, again?: (context: number) => unknown, mark = 0): number {
    const context = mark + (this.context = (this.context % (reopening - 1)) + 1)
    this.waiting.set(context, { done, again })
    if (this.over) queueMicrotask(() => this.answer(context, this.over!))
    return context
  }

  answer(context: number, error: ServerError | null, r?: Reader): void {
    const request = this.waiting.get(context)
    this.waiting.delete(context)
    request?.done(error, r)
  }

  /** Asks for something that ends with the session, and waits until it is done. */
  done(request: (context: number) => unknown, mark = 0): Promise<void> {
    return new Promise((resolve, reject) => request(this.ask(error => (error ? reject(error) : resolve()), request, mark)))
  }

  /** Fails all that wait. The server may have carried them out. */
  lose(why: ServerError): void {
    this.session++
    const unknown = new ServerError(`The session ended before the answer came, so the outcome is unknown: ${why.message}`, 18, why.reason)
    for (const [context, { again }] of Array.from(this.waiting)) this.answer(context, again ? why : unknown)
  }

  /** The daemon has died. `rename` gives the objects their new aliases, with which the requests are repeated that can be. */
  failOver(rename: () => void): void {
    const open = Array.from(this.waiting)
    this.failedOver = true
    this.lost = open.flatMap(([context, { again }]) => (again ? [] : context))
    rename()
    for (const [context, { again }] of open) again?.(context)
  }

  /** The other requests fail when the view is current again, so that the game can see what has become of them. */
  caughtUp(): void {
    for (const context of this.lost.splice(0)) this.answer(context, new ServerError("The session's daemon has failed, so the outcome is unknown.", 18))
  }
}
