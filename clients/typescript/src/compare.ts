// Whether the game's schema fits the server's. These are the rules of evolve.Compare.

import { Writer, type Type } from './codec.js'
import type { Field, Schema } from './schema.js'
import { choices, limits, write } from './values.js'

/** The first difference that makes two schemas incompatible, or undefined. */
export function difference(server: Schema<unknown>, own: Schema<unknown>): string | undefined {
  const differ = (what: string, a: unknown, b: unknown) => `${what} ${a} on the server and ${b} in this client`
  for (const a of server.classes) {
    const b = own.classes.find(c => c.name === a.name)
    if (!b) continue
    const [pa, pb] = [a, b].map(c => `[${c.parents ?? ''}]`)
    if (pa !== pb) return differ(`class ${a.name} has the parents`, pa, pb)
    for (const x of a.fields) {
      const y = x.line && b.fields.find(f => f.n === x.n) // only the class that declares a field has its line
      if (y && !fit(x, y)) return differ(`class ${a.name}: field ${((x.n >> 4) & 960) | (x.n & 63)} is`, x.line, y.line ?? y.name)
    }
  }
  for (const [id, a] of Object.entries(server.uberdogs)) {
    const b = own.uberdogs[id]
    if (b && a !== b) return differ(`uberdog ${id} is a`, a, `a ${b}`)
    if (b && server.anonymous.includes(id) !== own.anonymous.includes(id)) return `uberdog ${id} is anonymous in only one of the schemas`
  }
}

/** Whether two fields differ in nothing but limits and the index. */
function fit(x: Field, y: Field): boolean {
  if (x.line === y.line) return true
  return (['name', 'kind', 'parts', 'zero', 'send', 'latest', 'position', 'input'] as const).every(k => `${x[k]}` === `${y[k]}`)
    && x.keywords?.replace(' index', '') === y.keywords?.replace(' index', '')
    && (['type', 'reply'] as const).every(k => !x[k] || includes(x[k], y[k]!) || includes(y[k]!, x[k]))
}

/** Whether every value of b is one of a, with the same bytes. */
function includes(a: Type, b: Type): boolean {
  const shape = (t: Type) => `${[t.kind ?? t.is, t.as, t.scale, t.mod, t.is === 'struct' && Object.keys(t.of!)]}`
  const parts = (t: Type): Type[] => (t.is === 'struct' ? Object.values(t.of!) : t.of ? [t.of, t.key ?? { is: 'string' }] : []) as Type[]
  if (shape(a) !== shape(b) || !parts(a).every((part, i) => includes(part, parts(b)[i]!))) return false
  const one = choices(b)
  try {
    one?.forEach(v => write(new Writer(), a, v))
  } catch {
    return false
  }
  const [alo = -Infinity, ahi = Infinity] = limits(a)
  const [blo = -Infinity, bhi = Infinity] = limits(b)
  return !!one || (!a.one && (!a.source || a.source === b.source) && alo <= blo && bhi <= ahi)
}
