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

type Done = (error: ServerError | null, r?: Reader) => void

export class Requests {
  /** The number of the last request. */
  context = 0
  /** Why the world is closed, once it is. */
  over?: ServerError
  private waiting = new Map<number, { done: Done; lasts: boolean }>()

  /** Whether all requests are answered. */
  get idle(): boolean {
    return !this.waiting.size
  }

  /** A number for a request, whose answer `done` gets. `lasts`: its effect outlives the session. */
  ask(done: Done, lasts = true): number {
    const context = (this.context = (this.context + 1) >>> 0 || 1)
    this.waiting.set(context, { done, lasts })
    if (this.over) queueMicrotask(() => this.answer(context, this.over!))
    return context
  }

  answer(context: number, error: ServerError | null, r?: Reader): void {
    const request = this.waiting.get(context)
    this.waiting.delete(context)
    request?.done(error, r)
  }

  /** Asks for something that ends with the session, and waits until it is done. */
  done(request: (context: number) => unknown): Promise<void> {
    return new Promise((resolve, reject) => request(this.ask(error => (error ? reject(error) : resolve()), false)))
  }

  /** Fails all that wait. The server may have carried them out. */
  lose(why: ServerError): void {
    const unknown = new ServerError(`The session ended before the answer came, so the outcome is unknown: ${why.message}`, 18, why.reason)
    for (const [context, { lasts }] of Array.from(this.waiting)) this.answer(context, lasts ? unknown : why)
  }
}
