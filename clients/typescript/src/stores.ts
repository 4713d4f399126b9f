// Snapshots of objects, for frameworks that render from immutable values.

import { run } from './errors.js'

/** The two arguments of React's useSyncExternalStore. Both functions keep their identity, and need no `this`. */
export interface Store<T> {
  /** Calls the listener after each change, until the returned function is called. Changes that come together are reported once. */
  subscribe(this: void, listener: () => void): () => void
  /** Returns the same frozen value until something changes. */
  getSnapshot(this: void): T
}

export class Snapshots<T extends object> implements Store<T> {
  private snapshot?: T
  private listeners = new Set<{ listener: () => void }>()
  private due = false

  constructor(private take: () => T) {}

  subscribe = (listener: () => void): (() => void) => {
    const subscription = { listener }
    this.listeners.add(subscription)
    return () => void this.listeners.delete(subscription)
  }

  getSnapshot = (): T => (this.snapshot ??= Object.freeze(this.take()))

  changed(): void {
    this.snapshot = undefined
    if (this.due) return
    this.due = true
    queueMicrotask(() => {
      this.due = false
      for (const s of Array.from(this.listeners)) if (this.listeners.has(s)) run(s.listener)
    })
  }
}
