// Hooks for React 18 and later: @otpd/client/react. They use only the public stores of a world.

import { useEffect, useMemo, useRef, useSyncExternalStore } from 'react'
import type { Game, Own, Thing } from './schema.js'
import { Snapshots, type Store } from './stores.js'
import type { Session } from './world.js'

type ClassName<G extends Game> = string & keyof G['classes']

/**
 * Returns what `select` makes of an object, and renders again only when that result changes. Results are compared by
 * their contents, so a selector may build a new array or object. Without a selector the result is a frozen copy of the
 * object, which is new after each change. The result is undefined while there is no object, and once it has left.
 */
export function useObject<G extends Game, O extends Thing, T = Readonly<O>>(
  world: Session<G> | undefined,
  object: O | undefined,
  select: (object: Readonly<O>) => T = itself,
): T | undefined {
  const store = world && object ? world.watch(object) : absent
  return useSelection<Readonly<O> | undefined, T | undefined>(store, now => (now?.here ? select(now) : undefined))
}

/** Is `useObject` for the object of a class that this client owns. In a new session, it finds the new object. */
export function useOwn<G extends Game, K extends ClassName<G>, T = Readonly<Own<G['classes'][K]>>>(
  world: Session<G> | undefined,
  type: K,
  select: (object: Readonly<Own<G['classes'][K]>>) => T = itself,
): T | undefined {
  const store = useMemo(() => (world ? watchMembers(world, type, o => o.owned) : empty), [world, type])
  return useSelection(store, ([own]) => (own ? select(own) : undefined))
}

/** Is `useObject` for the list of all objects of a class that are in view. The selector may read their fields. */
export function useAll<G extends Game, K extends ClassName<G>, T = readonly Readonly<G['classes'][K]>[]>(
  world: Session<G> | undefined,
  type: K,
  select: (objects: readonly Readonly<G['classes'][K]>[]) => T = itself,
): T {
  const store = useMemo(() => (world ? watchMembers(world, type, () => true) : empty), [world, type])
  return useSelection(store, select)
}

const itself = (value: any) => value

const constant = <T>(value: T): Store<T> => ({ subscribe: () => () => {}, getSnapshot: () => value })
const absent = constant(undefined)
const empty = constant<readonly any[]>(Object.freeze([]))

/** Subscribes to a part of a store. An equal result keeps its identity, also if the selector is a new function. */
function useSelection<S, T>(store: Store<S>, select: (snapshot: S) => T): T {
  const rendered = useRef<T>(undefined)
  const read = useMemo(() => selecting(store, select, rendered), [store, select])
  const selection = useSyncExternalStore(store.subscribe, read, read)

  useEffect(() => {
    rendered.current = selection
  }, [selection])
  return selection
}

/** Returns a function that runs the selector once for each snapshot. React needs the same value until a change. */
function selecting<S, T>(store: Store<S>, select: (snapshot: S) => T, rendered: { current?: T }): () => T {
  let last: { snapshot: S; selection: T } | undefined

  return () => {
    const snapshot = store.getSnapshot()
    if (!last || last.snapshot !== snapshot) {
      const before = last ? last.selection : rendered.current
      const now = select(snapshot)
      last = { snapshot, selection: equal(before, now) ? (before as T) : now }
    }
    return last.selection
  }
}

/** Returns a store with copies of some objects of a class. Unlike `world.watch(type)`, it reports their changes. */
function watchMembers(world: Session<any>, type: string, wanted: (o: Thing) => boolean): Store<readonly any[]> {
  const list: Store<readonly Thing[]> = world.watch(type)
  let copies: readonly Thing[] = empty.getSnapshot()

  function getSnapshot() {
    const now = list.getSnapshot().filter(wanted).map(o => world.watch(o).getSnapshot())
    if (now.length !== copies.length || now.some((copy, i) => copy !== copies[i])) {
      copies = Object.freeze(now)
    }
    return copies
  }

  function subscribe(listener: () => void) {
    // The listener reads the whole list, so it runs once for all objects that change together.
    const batch = new Snapshots(getSnapshot)
    let members: (() => void)[] = []

    function renew() {
      for (const stop of members) stop()
      members = list.getSnapshot().map(o => world.watch(o).subscribe(() => batch.changed()))
      batch.changed()
    }

    const stops = [batch.subscribe(listener), list.subscribe(renew)]
    renew()
    return () => {
      for (const stop of [...stops, ...members]) stop()
    }
  }

  return { subscribe, getSnapshot }
}

/** How many levels of a result are compared. Deeper ones count as changed, which also ends a cycle. */
const maxDepth = 32

/** Compares data by its contents. Instances of other classes, such as the copies of objects, equal only themselves. */
function equal(a: any, b: any, depth = 0): boolean {
  if (a === b || Object.is(a, b)) return true
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b || depth > maxDepth) return false

  const prototype = Object.getPrototypeOf(a)
  if (prototype !== Object.getPrototypeOf(b)) return false

  if (Array.isArray(a) || a instanceof Uint8Array) {
    return a.length === b.length && a.every((element, i) => equal(element, b[i], depth + 1))
  }
  if (a instanceof Date) return a.getTime() === b.getTime()
  if (a instanceof Map || a instanceof Set) return equal([...a], [...b], depth)
  if (prototype !== null && prototype !== Object.prototype) return false

  const keys = Object.keys(a)
  return equal(keys, Object.keys(b)) && keys.every(key => equal(a[key], b[key], depth + 1))
}
