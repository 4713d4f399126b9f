import { useLayoutEffect, useState } from './lib/preact.js'

/**
 * Returns a value that the whole page shares. A component that reads it with use() is rendered again when it changes.
 * @template T
 * @param {T} first
 */
export function signal(first) {
  /** @type {Set<() => void>} */
  const listeners = new Set()
  const self = {
    value: first,
    /** @param {T} value */
    set(value) {
      if (value === self.value) return
      self.value = value
      for (const listener of listeners) listener()
    },
    use() {
      const [, refresh] = useState({})
      const rendered = self.value
      useLayoutEffect(() => {
        const listener = () => refresh({})
        if (self.value !== rendered) listener() // an effect that ran before this one has set the value
        listeners.add(listener)
        return () => void listeners.delete(listener)
      }, [])
      return self.value
    },
  }
  return self
}
