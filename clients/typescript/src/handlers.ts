// The game's handlers, which are told what happens to objects.

import type { Entry } from './entry.js'

export class Listeners {
  /** By class. The lists are replaced, not changed, because handlers may add and remove handlers. */
  private lists = new Map<string, { handlers: any }[]>()

  /** Returns a function that removes them again. */
  add(type: string, handlers: object): () => void {
    const added = { handlers }
    this.lists.set(type, [...this.of(type), added])
    return () => {
      added.handlers = {}
      this.lists.set(type, this.of(type).filter(x => x !== added))
    }
  }

  /** The first handlers for that object that have one of that name. */
  find(e: Entry, name: string): any {
    return e.kind.is.flatMap(type => this.of(type)).find(x => x.handlers[name])?.handlers
  }

  tell(e: Entry, what: string, ...args: any[]): void {
    for (const type of e.kind.is) for (const x of this.of(type)) run(() => x.handlers[what]?.(e.o, ...args))
  }

  private of(type: string): { handlers: any }[] {
    return this.lists.get(type) ?? []
  }
}

/** Runs the game's code, whose errors are its own. */
export function run(f: () => void): void {
  try {
    f()
  } catch (error) {
    console.error('otpd: A handler failed:', error)
  }
}
