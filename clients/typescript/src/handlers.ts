// The game's handlers, which are told what happens to objects.

import type { Entry } from './entry.js'
import { run } from './errors.js'

export class Listeners {
  /**
   * The timeline. It learns of an entry after the game's handlers, and of a leave before them. So what those give to
   * `later` surrounds all frames that show the object.
   */
  observer?: (e: Entry, what: string) => void
  /** By class. The lists are replaced, not changed, because handlers may add and remove handlers. */
  private lists = new Map<string, { handlers: any }[]>()
  /** The same for a class together with its ancestors. */
  private inherited = new WeakMap<readonly string[], { handlers: any }[]>()

  /** Returns a function that removes them again. */
  add(type: string, handlers: object): () => void {
    const added = { handlers }
    this.replace(type, [...this.of(type), added])
    return () => {
      added.handlers = {}
      this.replace(type, this.of(type).filter(x => x !== added))
    }
  }

  /** The first handlers for that object that have one of that name. */
  find(e: Entry, name: string): any {
    return this.all(e).find(x => x.handlers[name])?.handlers
  }

  tell(e: Entry, what: string, ...args: any[]): void {
    if (what !== 'enter') this.observer?.(e, what)
    // The list is made first, because handlers that are added meanwhile get their `enter` from `on`. And a handler may close the world,
    // after which the others must hear nothing but `leave`.
    for (const x of this.all(e)) if (e.o.here || what === 'leave') run(() => x.handlers[what]?.(e.o, ...args))
    if (what === 'enter') this.observer?.(e, what)
  }

  private all(e: Entry): { handlers: any }[] {
    const { is } = e.kind
    if (!this.inherited.has(is)) this.inherited.set(is, is.flatMap(type => this.of(type)))
    return this.inherited.get(is)!
  }

  private replace(type: string, list: { handlers: any }[]): void {
    this.lists.set(type, list)
    this.inherited = new WeakMap()
  }

  private of(type: string): { handlers: any }[] {
    return this.lists.get(type) ?? []
  }
}
