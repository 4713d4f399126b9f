// A server's structs may have more members than the game's, and its arrays more elements. The game is shown all of them. If it writes
// a value without them, they stay as they were.

import type { Type } from './codec.js'
import { splices } from './entries.js'
import type { Field, Schema } from './schema.js'
import { choices, limits, same } from './values.js'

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

function grown(t?: Type, u?: Type): Type | undefined {
  if (!t?.of || t.is !== u?.is) return t
  if (t.is !== 'struct') {
    const of = grown(t.of as Type, u.of as Type)!
    return t.kind === 'array' && u.kind === 'array' && u.max! > (t.max ?? 0) ? { ...u, of } : { ...t, of }
  }
  const [own, served] = [members(t), members(u)]
  if (own.some(([name], i) => name !== served[i]?.[0])) return t
  return { ...(served.length > own.length ? u : t), of: Object.fromEntries(served.map(([name, m], i) => [name, grown(own[i]?.[1], m) ?? m])) }
}

/** Whether a value agrees with an earlier one in all that it has. */
const within = (v: any, old: any): boolean =>
  same(v, old) || (!!old && !!v && typeof v === 'object' && !(v instanceof Date) && Object.keys(v).every(k => within(v[k], old[k])))

/** Returns v with the parts that it lacks: those of old, or zero. The rules are those of fields.Type.Reshape. */
export function filled(t: Type, v: any, old: any): any {
  if (v === undefined) return old ?? zero(t)
  if (!t.of || Object(v) !== v) return v
  const of = t.of as Type
  if (t.is === 'struct') return Object.fromEntries(members(t).map(([name, m]) => [name, filled(m, v[name], old?.[name])]))
  if (t.is === 'map') return Object.fromEntries(Object.entries(v).map(([k, x]) => [k, filled(of, x, old && Object.hasOwn(old, k) ? old[k] : undefined)]))
  const list = Array.from<any>(v)
  const array = t.kind === 'array'
  const earlier: any[] = old ?? []
  const from = origins(array ? earlier.slice(0, list.length) : earlier, list, array)
  return Array.from({ length: array ? Math.max(t.max!, list.length) : list.length }, (_, j) => filled(of, list[j], earlier[from[j] ?? j]))
}

/** For each element of a list, the index of the earlier one that it continues, or -1. */
function origins(earlier: any[], list: any[], fixed: boolean): number[] {
  const from: number[] = []
  const left = new Set<number>()
  const replaced = new Map<number, number>()
  let shift = 0
  const keepUntil = (end: number) => {
    while (from.length < end) from.push(from.length + shift)
  }
  for (const [i, j, x, y] of splices(earlier, list, fixed, (a, b) => within(b, a))) {
    keepUntil(j + y)
    for (let k = 0; k < x; k++) left.add(i + k)
    for (let k = 0; k < y; k++) replaced.set(j + k, k < x ? i + k : -1)
    shift = i + x - j - y
  }
  keepUntil(list.length)
  for (const j of replaced.keys()) left.delete((from[j] = [...left].find(i => within(list[j], earlier[i])) ?? -1))
  for (const [j, i] of replaced) if (from[j]! < 0 && left.has(i)) from[j] = i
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
