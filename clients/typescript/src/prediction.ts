// The client's own writes are shown at once, and taken back if the server refuses them.

import { fresh, type Entry } from './entry.js'
import type { Field } from './schema.js'
import type { View } from './view.js'

/** Shows a value that is on its way: what others say meanwhile is kept for when it is settled. Without a field it is the place. */
export function hold(e: Entry, f: Field | null, v: any): void {
  const p = e.pending.get(f) ?? { count: 0, truth: f ? e.o[f.name] : { parent: e.o.parent, zone: e.o.zone } }
  p.count++
  e.pending.set(f, p)
  if (f) e.o[f.name] = v
  else Object.assign(e.o, v)
  e.store?.changed()
}

export function release(view: View, e: Entry, f: Field | null, truth: Map<Field | null, any>, now: number): void {
  const p = e.pending.get(f)
  if (!p) return
  if (truth.has(f) && (!f?.latest || !now || fresh(e, f, now))) p.truth = truth.get(f)
  p.heard = false
  if (--p.count > 0) return
  e.pending.delete(f)
  if (f) view.show(e, f, p.truth, false)
  else view.moved(e, p.truth)
}
