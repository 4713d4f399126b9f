// Requests that wait for the server's answer.

import type { Reader } from './codec.js'
import type { ServerError } from './errors.js'

export class Requests {
  /** The number of the last request. */
  context = 0
  /** Why the world is closed, once it is. */
  over?: ServerError
  private waiting = new Map<number, (error: ServerError | null, r?: Reader) => void>()

  /** A number for a request, whose answer `done` gets. */
  ask(done: (error: ServerError | null, r?: Reader) => void): number {
    const context = (this.context = (this.context + 1) >>> 0 || 1)
    this.waiting.set(context, done)
    if (this.over) queueMicrotask(() => this.answer(context, this.over!))
    return context
  }

  answer(context: number, error: ServerError | null, r?: Reader): void {
    const done = this.waiting.get(context)
    this.waiting.delete(context)
    done?.(error, r)
  }

  /** Asks for something, and waits until it is done. */
  done(request: (context: number) => unknown): Promise<void> {
    return new Promise((resolve, reject) => request(this.ask(error => (error ? reject(error) : resolve()))))
  }

  /** Fails all that wait. */
  lose(why: ServerError): void {
    for (const context of [...this.waiting.keys()]) this.answer(context, why)
  }
}
