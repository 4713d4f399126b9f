// A server's structs may have more members than the game's, and its arrays more elements. The game is shown all of them. If it writes
// a value without them, they stay as they were.

import type { Type } from './codec.js'
import type { Field, Schema } from './schema.js'
import { choices, limits, same } from './values.js'

/** `known` is how many members or elements the game's own type has, if those are fewer. */
type Grown = Type & { known?: number }

const members = (t: Type) => Object.entries(t.of as Record<string, Type>)

/** Returns a schema with the longer types of the server's, as evolve.Grow does. */
export function grow(own: Schema<unknown>, server: Schema<unknown>): Schema<unknown> {
  const classes = own.classes.map(c => {
    const served = server.classes.find(x => x.name === c.name)
    return { ...c, fields: c.fields.map(f => grownField(f, served?.fields.find(x => x.n === f.n))) }
  })
  return { ...own, classes }
}

function grownField(f: Field, served?: Field): Field {
  const [type, reply] = [grown(f.type, served?.type), grown(f.reply, served?.reply)]
  return same(type, f.type) && same(reply, f.reply) ? f : ({ ...f, type, reply, zero: served!.zero, longer: true } as Field)
}

function grown(t?: Type, u?: Type): Grown | undefined {
  if (!t?.of || t.is !== u?.is) return t
  if (t.is !== 'struct') {
    const of = grown(t.of as Type, u.of as Type)!
    return t.kind === 'array' && u.kind === 'array' && u.max! > (t.max ?? 0) ? { ...u, of, known: t.max ?? 0 } : { ...t, of }
  }
  const [own, served] = [members(t), members(u)]
  if (own.some(([name], i) => name !== served[i]?.[0])) return t
  const of = Object.fromEntries(served.map(([name, m], i) => [name, grown(own[i]?.[1], m) ?? m]))
  return served.length > own.length ? { ...u, of, known: own.length } : { ...t, of }
}

/** Returns v without the parts that the game's own type lacks. */
function cut(t: Grown, v: any): any {
  if (!t.of || Object(v) !== v) return v
  const of = t.of as Type
  if (t.is === 'struct') return Object.fromEntries(members(t).slice(0, t.known).map(([name, m]) => [name, cut(m, v[name])]))
  if (t.is === 'map') return Object.fromEntries(Object.entries(v).map(([k, x]) => [k, cut(of, x)]))
  return Array.from<any>(v).slice(0, t.known).map(x => cut(of, x))
}

/** Returns v with the parts that it lacks: those of old, or zero. The rules are those of fields.Type.Reshape. */
export function filled(t: Type, v: any, old?: any, name = 'The value'): any {
  if (v === undefined) return old ?? zero(t)
  if (!t.of || Object(v) !== v) return v
  const of = t.of as Type
  if (t.is === 'struct') return Object.fromEntries(members(t).map(([k, m]) => [k, filled(m, v[k], old?.[k], `${name}.${k}`)]))
  if (t.is === 'map') {
    return Object.fromEntries(Object.entries(v).map(([k, x]) => [k, filled(of, x, old && Object.hasOwn(old, k) ? old[k] : undefined, name)]))
  }
  const list = Array.from<any>(v)
  const array = t.kind === 'array'
  const earlier: any[] = old ?? []
  const from = origins(of, array ? earlier.slice(0, list.length) : earlier, list, name)
  const length = array ? Math.max(t.max!, list.length) : list.length
  return Array.from({ length }, (_, j) => filled(of, list[j], j < list.length ? from[j] : earlier[j], name))
}

/** Returns the same text for equal values, whatever the order of their keys. */
const text = (v: any) => JSON.stringify(v, (_, x) =>
  Object(x) !== x ? String(x) : Array.isArray(x) ? x : [Object.keys(x).toSorted().map(k => [k, x[k]])])

const isSubsequence = (a: string[], b: string[]) => b.reduce((n, x) => n + Number(x === a[n]), 0) === a.length

/**
 * For each entry of a list, the earlier one whose unknown parts it gets. The rules are those of fields/origins.go, except that an
 * entry which has all its parts needs no earlier one.
 */
function origins(t: Type, earlier: any[], list: any[], name: string): any[] {
  const whole = list.map(v => !earlier.length || same(filled(t, v), v))
  if (whole.every(Boolean)) return []

  const look = (v: any) => text(filled(t, cut(t, v)))
  const before = earlier.map(v => ({ v, look: look(v), all: text(v), taken: false }))
  const equal = new Map<string, typeof before>()
  for (const e of before) (equal.get(e.all) ?? equal.set(e.all, []).get(e.all)!).push(e)
  for (const v of list.filter((_, j) => whole[j])) {
    const e = equal.get(text(v))?.shift()
    if (e) e.taken = true
  }

  const [seen, now] = [before.map(e => e.look), list.map(look)]
  const groups = new Map<string, { before: number[]; now: number[] }>()
  const group = (key: string) => groups.get(key) ?? groups.set(key, { before: [], now: [] }).get(key)!
  before.forEach((e, i) => e.taken || group(e.look).before.push(i))
  now.forEach((key, j) => whole[j] || group(key).now.push(j))
  const adds = [...groups.values()].some(g => g.now.length > g.before.length)
  const keepsOrder = isSubsequence(now, seen) || isSubsequence(seen, now)

  const from: any[] = []
  for (const [key, g] of groups) {
    if (g.before.every(i => before[i]!.all === key)) continue
    const stay = g.before.every(i => now[i] === key && !whole[i])
    const differ = g.before.some(i => before[i]!.all !== before[g.before[0]!]!.all)
    const certain = g.now.length === g.before.length ? !differ || keepsOrder : !adds && (!differ || !g.now.length)
    if (!stay && !certain) {
      throw new RangeError(`${name}[${g.before[0]}] is changed, and has members which this program does not know: update it.`)
    }
    for (const [k, j] of (stay ? g.before : g.now).entries()) from[j] = earlier[g.before[k]!]
  }
  return from
}

/** The value of a new part, as fields.Type.Zero has it. */
function zero(t: Type): any {
  const [lo = 0, hi = 0] = limits(t)
  const least = Number(lo)
  const allowed = (v: any) => choices(t)?.find(x => x == v) ?? choices(t)?.[0] ?? v // == compares a number with a bigint
  const number = allowed(lo > 0 ? lo : hi < 0 ? hi : 0)
  switch (t.is) {
    case 'bool': return false
    case 'id': return ''
    case 'string': return allowed('\0'.repeat(least))
    case 'bytes': return new Uint8Array(least)
    case 'time': return new Date(0)
    case 'duration': return Number(number) / 1e6
    case 'list': return Array.from({ length: least }, () => zero(t.of as Type))
    case 'map':
    case 'struct': return filled(t, {}, undefined)
    default: return number
  }
}
