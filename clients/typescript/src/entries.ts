// The entries of maps and lists: patches that bring single ones, and which of them have changed.

import { Reader, Writer, order, utf8, type Type } from './codec.js'
import type { Entry } from './entry.js'
import type { Field } from './schema.js'
import { same } from './values.js'

export const hasEntries = (f: Field) => !f.kind && (f.type!.is === 'map' || f.type!.is === 'list')

/**
 * Reads a value of a map or list from the stream, where a patch may stand for it, and returns its bytes. They are kept as the base of
 * the next patch, since the game may change the value that it sees.
 */
export function whole(e: Entry, f: Field, r: Reader): Uint8Array {
  const first = r.b[r.at]!
  const patch = first >= 0xc4 && first <= 0xc6
  const value = patch ? patched(f.type!, e.bases!.get(f.n)!, r.bytes()) : r.value().slice()
  if (!patch && value.length < 64) e.bases?.delete(f.n)
  else (e.bases ??= new Map()).set(f.n, value)
  return value
}

function patched(t: Type, bytes: Uint8Array, changes: Uint8Array): Uint8Array {
  const base = new Reader(bytes)
  const patch = new Reader(changes)
  const w = new Writer()
  patch.int() // the checksum of the base
  if (t.is === 'map') {
    const entries = new Map<string, Uint8Array>()
    let sorted = true
    for (const r of [base, patch]) {
      for (let n = r.map(); n > 0; n--) {
        const key = r.string()
        sorted &&= r === base || entries.has(key)
        if (r.nil()) entries.delete(key)
        else entries.set(key, r.value())
      }
    }
    w.map(entries.size)
    const keys = [...entries.keys()]
    if (!sorted) keys.sort((a, b) => order(utf8.encode(a), utf8.encode(b))) // as in a whole value
    for (const key of keys) w.string(key).raw(entries.get(key)!)
  } else {
    const list: Uint8Array[] = []
    let left = base.array()
    for (let n = patch.array(); n > 0; n--) {
      patch.array()
      for (const index = patch.int(); list.length < index; left--) list.push(base.value())
      for (let count = patch.int(); count > 0; count--, left--) base.value()
      for (let count = patch.array(); count > 0; count--) list.push(patch.value())
    }
    w.array(list.length + left)
    for (const b of list) w.raw(b)
    w.raw(bytes.subarray(base.at))
  }
  return w.take()
}

/** Tells each entry in which two values differ, as fields.Type.EntryChanges in Go does. What an added or removed one lacks is undefined. */
export function changes(t: Type, a: any, b: any, tell: (key: string | number, now: any, old: any) => void): void {
  if (t.is === 'map') {
    const at = (map: any, key: string) => (Object.hasOwn(map, key) ? map[key] : undefined)
    for (const key of Object.keys({ ...a, ...b }).sort()) if (!same(at(a, key), at(b, key))) tell(key, at(b, key), at(a, key))
    return
  }
  for (const [i, j, x, y] of splices(a, b, t.kind === 'array', same)) {
    for (let k = 0; k < x || k < y; k++) {
      const [old, now] = [k < x ? a[i + k] : undefined, k < y ? b[j + k] : undefined]
      if (!same(old, now)) tell(j + Math.min(k, y), now, old)
    }
  }
}

/** The runs in which two lists differ: x elements from i in a, and y elements from j in b. With `fixed`, no element changes its place. */
export function* splices(a: any[], b: any[], fixed: boolean, equal: (a: any, b: any) => boolean): Generator<[i: number, j: number, x: number, y: number]> {
  let [i, j, m, n] = [0, 0, a.length, b.length]
  const match = (x: number, y: number) => i + x < m && j + y < n && equal(a[i + x], b[j + y])
  const skip = () => {
    for (; match(0, 0); j++) i++
  }
  /** The nearest places at which the lists agree again. */
  const next = (): [number, number] => {
    for (let d = 1; d < Math.max(m - i, n - j); d++) {
      if (match(d, d)) return [d, d]
      if (!fixed && match(d, 0)) return [d, 0]
      if (!fixed && match(0, d)) return [0, d]
    }
    return [m - i, n - j]
  }
  for (skip(); i < m && j < n && equal(a[m - 1], b[n - 1]); n--) m--
  for (; i < m || j < n; skip()) {
    const [x, y] = next()
    yield [i, j, x, y]
    i += x
    j += y
  }
}
