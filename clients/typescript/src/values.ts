// Checks and writes values. The server ends a session for a value that its type does not allow, so these checks are the server's
// (fields/check.go). They also refuse what JavaScript would quietly turn into another value.

import { Reader, Writer, order, read, sizeOf, utf8, type Type } from './codec.js'
import { matches } from './pattern.js'

/** The most bytes of values in one frame: the server reads frames of 64 KiB, of which the header takes up to 20. */
const frameRoom = 65516

type Limit = number | bigint | undefined

const classOf = (v: unknown) => Object.prototype.toString.call(v).slice(8, -1)

/** Whether v is an array or a typed array. */
const isList = (v: unknown) => classOf(v).endsWith('Array')

/** Throws the error for a value, which `name` names and `must` says what is wrong with. */
export function refuse(name: string, v: any, must: string): never {
  const shown = typeof v === 'string' ? JSON.stringify(v.length > 40 ? v.slice(0, 40) + '...' : v)
    : classOf(v) === 'Date' ? v.toJSON() ?? v
    : Object(v) === v ? `this ${classOf(v)}` : String(v)
  throw new RangeError(`${name} cannot be ${shown}: it must ${must}.`)
}

/** Refuses a Map, a FormData and the like, whose entries are not their properties. */
export const plain = (v: any, name: string): object => (classOf(v) === 'Object' ? v : refuse(name, v, 'be a plain object'))

/** Throws unless so many bytes of values fit into a frame. */
export function checkSize(name: string, bytes: number): void {
  if (bytes > frameRoom) throw new RangeError(`${name} cannot be sent: it takes ${bytes} bytes, and the limit is ${frameRoom}.`)
}

/** The limits of a number or a length. Those of a duration are in nanoseconds. */
export const limits = (t: Type): [Limit, Limit] => (t.lo ? [BigInt(t.lo), BigInt(t.hi!)] : [t.min, t.max])

/** The allowed values, if the type lists them. */
export const choices = (t: Type): unknown[] | undefined => t.ints?.map(BigInt) ?? t.one

/** NaN is within no limit. */
const within = (n: number | bigint, lo: Limit, hi: Limit) => (lo === undefined || n >= lo) && (hi === undefined || n <= hi)

const range = (lo: Limit, hi: Limit) =>
  lo === undefined ? (hi === undefined ? '' : ` up to ${hi}`) : hi === undefined ? ` from ${lo} up` : ` from ${lo} to ${hi}`

/** The int by which a packed number travels. */
function pack(t: Type, v: any, name: string): number {
  const { mod } = t
  const scale = t.scale!
  const unsigned = t.as![0] === 'u'
  const end = 2 ** (8 * sizeOf(t.as!) - (unsigned ? 0 : 1))
  const round = (x: number) => Math.sign(x) * Math.round(Math.abs(x * scale)) // half away from zero, as in Go
  const lo = round(t.min ?? (unsigned || mod ? 0 : -end / scale))
  const hi = t.max === undefined ? (mod ? round(mod) : end) - 1 : round(t.max)
  const n = typeof v !== 'number' ? NaN : mod ? round((v % mod) + (v % mod < 0 ? mod : 0)) % round(mod) : round(v)
  return within(n, lo, hi) ? n : refuse(name, v, `be a number${range(lo / scale, hi / scale)}`)
}

/** Writes a value of a type, or throws a RangeError that calls it `name`. */
export function write(w: Writer, t: Type, v: any, name = 'The value'): void {
  const must = (what: string) => refuse(name, v, what)
  const [lo, hi] = limits(t)
  const count = (n: number, unit: string) => (within(n, lo, hi) ? n : must(`have a length${range(lo, hi)}${unit}, not ${n}`))
  const one = choices(t)
  if (one && !one.some(x => x == v)) must(`be one of ${one.join(', ')}`) // == compares a number with a bigint; the type is checked below
  switch (t.is) {
    case 'bool':
      if (typeof v !== 'boolean') must('be true or false')
      w.bool(v)
      break
    case 'int':
    case 'bigint':
      if (!((typeof v === 'bigint' || Number.isInteger(v)) && within(v, lo, hi))) must(`be a whole number${range(lo, hi)}`)
      if (typeof v === 'number' && !Number.isSafeInteger(v)) must('be a bigint, because a number this large is not exact')
      w.int(v)
      break
    case 'float32':
    case 'float64': {
      const round = t.is === 'float32' ? Math.fround : Number
      if (typeof v !== 'number' || !within(round(v), t.min && round(t.min), t.max && round(t.max))) must(`be a number${range(lo, hi)}`)
      if (isFinite(v) && !isFinite(round(v))) must('fit into a float32')
      w.float(v, t.is === 'float32' ? 4 : 8)
      break
    }
    case 'string':
      if (typeof v !== 'string') must('be a string')
      if (/\p{Cs}/u.test(v)) must('be valid Unicode, without half of a surrogate pair')
      checkSize(name, count(utf8.encode(v).length, ' bytes of UTF-8'))
      if (t.program && !matches(t.program, v)) must(`match ${t.source}`)
      w.string(v)
      break
    case 'bytes':
      if (!isList(v) || ![...v].every(x => Number.isInteger(x) && x >= 0 && x < 256)) must('be a Uint8Array')
      count(v.length, ' bytes')
      w.bytes(v)
      break
    case 'time':
      if (classOf(v) !== 'Date' || !(Math.abs(+v) <= 9223372036854)) must('be a Date from 1677-09-22 to 2262-04-11')
      w.int(BigInt(+v) * 1000000n)
      break
    case 'duration': {
      const ns = Number.isFinite(v) ? BigInt(Math.trunc(v)) * 1000000n + BigInt(Math.round((v % 1) * 1e6)) : NaN
      if (!within(ns, lo, hi)) must(`be a number of milliseconds${range(Number(lo) / 1e6, Number(hi) / 1e6)}`)
      w.int(ns)
      break
    }
    case 'id':
      if (typeof v !== 'string' || !(/^#\d+$/.test(v) ? BigInt(v.slice(1)) < 2n ** 64n : /^(([\da-f]-?){32})?$/i.test(v))) must('be an id: a UUID, or # and a number')
      w.id(v || '#0')
      break
    case 'packed':
      w.int(pack(t, v, name))
      break
    case 'list':
      if (!isList(v)) must('be an array')
      w.array(count(v.length, ''))
      for (let i = 0; i < v.length; i++) write(w, t.of as Type, v[i], `${name}[${i}]`)
      break
    case 'map': {
      // In the order of their bytes, which is that of code points.
      const keys = Object.keys(plain(v, name)).map(k => [k, utf8.encode(k)] as const).sort(([, a], [, b]) => order(a, b))
      w.map(count(keys.length, ' entries'))
      for (const [k] of keys) {
        write(w, t.key ?? { is: 'string' }, k, `A key of ${name}`)
        write(w, t.of as Type, v[k], `${name}[${JSON.stringify(k)}]`)
      }
      break
    }
    case 'struct': {
      const members = Object.entries(t.of as Record<string, Type>)
      if (members.length && Object(v) !== v) must(`be an object with ${Object.keys(t.of!).join(', ')}`)
      const row: number[] = []
      if (!t.row) w.array(members.length)
      for (const [member, m] of members) {
        if (!t.row) write(w, m, v[member], `${name}.${member}`)
        else for (let i = 0, n = pack(m, v[member], `${name}.${member}`); i < sizeOf(m.as!); i++, n >>= 8) row.push(n)
      }
      if (t.row) w.bytes(Uint8Array.from(row))
    }
  }
}

/** The bytes of a value that fits into a frame. */
export function bytesOf(t: Type, v: any, name: string): Uint8Array {
  const w = new Writer()
  write(w, t, v, name)
  checkSize(name, w.length)
  return w.take()
}

/** A value as the server will read it. */
export const checked = (t: Type, v: any, name: string) => read(new Reader(bytesOf(t, v, name)), t)

/** Checks the parent and a zone of a location or an interest. */
export const checkParent = (v: unknown): string => checked({ is: 'id' }, v, 'The parent') || refuse('The parent', v, 'be the id of an object')
export const checkZone = (v: unknown): number => checked({ is: 'int', min: 0, max: 2 ** 32 - 1 }, v, 'A zone')

/** Whether two values of a field are the same. */
export function same(a: any, b: any): boolean {
  if (a === b || typeof a !== 'object' || typeof b !== 'object' || !a || !b) return a === b || Object.is(a, b)
  if (a instanceof Date) return a.getTime() === b.getTime()
  const keys = Object.keys(a)
  return keys.length === Object.keys(b).length && keys.every(k => same(a[k], b[k]))
}
