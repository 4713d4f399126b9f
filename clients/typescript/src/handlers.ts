// The game's handlers, which are told what happens to objects.

import type { Entry } from './entry.js'

export class Listeners {
  private handlers: Record<string, any[]> = {}

  add(type: string, handlers: object): void {
    ;(this.handlers[type] ??= []).push(handlers)
  }

  /** The first handlers for that object that have one of that name. */
  find(e: Entry, name: string): any {
    return e.kind.is.flatMap(type => this.handlers[type] ?? []).find(h => h[name])
  }

  tell(e: Entry, what: string, ...args: any[]): void {
    for (const type of e.kind.is) for (const h of this.handlers[type] ?? []) run(() => h[what]?.(e.o, ...args))
  }
}

/** Runs the game's code, whose errors are its own. */
export function run(f: () => void): void {
  try {
    f()
  } catch (error) {
    console.error('otpd: a handler failed:', error)
  }
}
