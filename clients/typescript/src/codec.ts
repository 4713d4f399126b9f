// Values as they travel: msgpack, in the form that the schema's types say. A generic msgpack package would lose digits of
// 64-bit ints, and write 1.0 as an int, which float fields refuse.

import type { Program } from './pattern.js'

/** What a value looks like, as `otpd schema ts` writes it. */
export interface Type {
  is: 'bool' | 'int' | 'bigint' | 'float32' | 'float64' | 'string' | 'bytes' | 'time' | 'duration' | 'id' | 'list' | 'map' | 'struct' | 'packed'
  /** Of a number its least value, else its least length. */
  min?: number
  max?: number
  /** The allowed values. */
  one?: (number | string)[]
  /** The pattern of a string: as declared, as a program, and in JavaScript's syntax. This library runs the program. */
  source?: string
  program?: Program
  pattern?: string
  /** The type's name in Go, where `is` stands for several. */
  kind?: string
  /** Of an int of 64 bits, or a duration in nanoseconds: min, max and one, without lost digits. */
  lo?: string
  hi?: string
  ints?: string[]
  /** Of the keys of a map, if they have limits. */
  key?: Type
  /** Of the elements; of a struct's members by name. */
  of?: Type | Record<string, Type>
  /** Of a packed number: the int that travels, as `int16`, which is the value times scale, brought into [0, mod). */
  as?: string
  scale?: number
  mod?: number
  /** Of a struct: all members are packed, and travel as one row of bytes. */
  row?: boolean
}

export const hex = (b: Uint8Array) => Array.from(b, x => x.toString(16).padStart(2, '0')).join('')
export const unhex = (s: string) => Uint8Array.from(s.match(/../g) ?? [], x => parseInt(x, 16))

export const utf8 = new TextEncoder()
const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }) // a leading U+FEFF is part of the value

/** Turns bytes into floats and bigints. A DataView for each Reader would cost more than reading a small value. */
const scratch = new DataView(new ArrayBuffer(8))

/** Reads msgpack from the front of some bytes. What is cut short or of another type throws. */
export class Reader {
  at = 0
  constructor(readonly b: Uint8Array) {}

  private fail(want: string): never {
    throw new TypeError(`byte ${this.at - 1}: no ${want}`)
  }

  /** A big-endian number of so many bytes. */
  private uint(size: number): number {
    let n = 0
    for (let i = this.pass(size); i < this.at; i++) n = n * 256 + this.b[i]!
    return n
  }

  /** Has the next four or eight bytes at its start, until the next call. */
  private words(size: number): DataView {
    for (let i = 0; i < size; i += 4) scratch.setUint32(i, this.uint(4))
    return scratch
  }

  /** Moves past so many bytes, and returns where they start. */
  pass(n: number): number {
    this.at += n
    if (this.at > this.b.length) throw new RangeError('cut short')
    return this.at - n
  }

  int(): number {
    const c = this.uint(1)
    if (c < 0x80) return c
    if (c >= 0xe0) return c - 256
    if (c >= 0xcc && c <= 0xce) return this.uint(1 << (c - 0xcc))
    if (c >= 0xd0 && c <= 0xd2) {
      const bits = 32 - (8 << (c - 0xd0))
      return (this.uint(1 << (c - 0xd0)) << bits) >> bits
    }
    this.at--
    return Number(this.bigint())
  }

  bigint(): bigint {
    const c = this.b[this.at]
    if (c !== 0xcf && c !== 0xd3) return BigInt(this.int64())
    this.at++
    return c === 0xcf ? this.words(8).getBigUint64(0) : this.words(8).getBigInt64(0)
  }

  /** An int that is not one of 64 bits. */
  private int64(): number {
    const c = this.b[this.at]!
    if ((c >= 0x80 && c < 0xcc) || c === 0xcf || (c >= 0xd3 && c < 0xe0)) this.fail('int')
    return this.int()
  }

  float(): number {
    const c = this.uint(1)
    return c === 0xca ? this.words(4).getFloat32(0) : c === 0xcb ? this.words(8).getFloat64(0) : this.fail('float')
  }

  bool(): boolean {
    const c = this.uint(1)
    return c === 0xc3 || (c !== 0xc2 && this.fail('bool'))
  }

  private take(n: number): Uint8Array {
    return this.b.subarray(this.pass(n), this.at)
  }

  string(): string {
    const c = this.uint(1)
    return text.decode(this.take(c >= 0xa0 && c < 0xc0 ? c & 31 : c >= 0xd9 && c <= 0xdb ? this.uint(1 << (c - 0xd9)) : this.fail('string')))
  }

  /** Bytes; they share the memory of the frame. */
  bytes(): Uint8Array {
    return this.take(this.bin())
  }

  /** How many bytes follow. */
  bin(): number {
    const c = this.uint(1)
    return c === 0xc0 ? 0 : c >= 0xc4 && c <= 0xc6 ? this.uint(1 << (c - 0xc4)) : this.fail('bytes')
  }

  /** How many elements follow. */
  array(): number {
    const c = this.uint(1)
    return c >> 4 === 9 ? c & 15 : c === 0xdc || c === 0xdd ? this.uint(2 << (c - 0xdc)) : this.fail('array')
  }

  /** How many pairs follow. */
  map(): number {
    const c = this.uint(1)
    return c >> 4 === 8 ? c & 15 : c === 0xde || c === 0xdf ? this.uint(2 << (c - 0xde)) : this.fail('map')
  }

  nil(): boolean {
    if (this.b[this.at] !== 0xc0) return false
    this.at++
    return true
  }

  /** A DoID: a UUID, #4670 for a well-known one, or '' for none. */
  id(): string {
    const s = hex(this.bytes())
    if (/^0{16}/.test(s)) return BigInt('0x' + s) ? '#' + BigInt('0x' + s) : ''
    return s.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  }

  /** The bytes of the next value, whatever it is. */
  value(): Uint8Array {
    const end = skip(this.b, this.at)
    if (end < 0) throw new RangeError('cut short')
    return this.take(end - this.at)
  }
}

/** Where the value at `at` ends; -1: some of it is still to come. */
export function skip(b: Uint8Array, at: number): number {
  /** Reads a number of so many bytes. */
  const size = (n: number) => {
    let v = 0
    for (; n > 0; n--) v = v * 256 + (b[at++] ?? NaN)
    return v
  }
  for (let need = 1; need > 0; need--) {
    const c = b[at++]
    if (c === undefined) return -1
    if (c < 0x80 || c >= 0xe0 || (c >= 0xc0 && c <= 0xc3)) continue
    if (c < 0x90) need += 2 * (c & 15)
    else if (c < 0xa0) need += c & 15
    else if (c < 0xc0) at += c & 31
    else if (c <= 0xc6) at = size(1 << (c - 0xc4)) + at
    else if (c === 0xca || c === 0xcb) at += c === 0xca ? 4 : 8
    else if (c >= 0xcc && c <= 0xd3) at += 1 << (c & 3)
    else if (c >= 0xd9 && c <= 0xdb) at = size(1 << (c - 0xd9)) + at
    else if (c >= 0xdc) need += size(c & 1 ? 4 : 2) * (c >= 0xde ? 2 : 1)
    else throw new TypeError(`byte ${c} begins no value`)
    if (!(at <= b.length)) return -1
  }
  return at
}

/** Writes msgpack. */
export class Writer {
  private b = new Uint8Array(256)
  private view = new DataView(this.b.buffer)
  private n = 0

  get length(): number {
    return this.n
  }

  /** All that was written; the writer begins anew. */
  take(): Uint8Array<ArrayBuffer> {
    const out = this.b.slice(0, this.n)
    this.n = 0
    return out
  }

  /** Makes room for n bytes, and gives their place. */
  private room(n: number): number {
    if (this.n + n > this.b.length) {
      const grown = new Uint8Array(2 * (this.n + n))
      grown.set(this.b)
      this.b = grown
      this.view = new DataView(grown.buffer)
    }
    this.n += n
    return this.n - n
  }

  raw(b: Uint8Array): this {
    const at = this.room(b.length)
    this.b.set(b, at)
    return this
  }

  /** A few of some bytes. A subarray would make the engine move a small array out of its heap. */
  part(b: Uint8Array, from: number, to: number): this {
    for (let at = this.room(to - from); from < to; from++) this.b[at++] = b[from]!
    return this
  }

  /** A byte, and a big-endian number of so many bytes behind it. */
  private head(c: number, size: number, n: number): this {
    const at = this.room(1 + size)
    this.b[at] = c
    if (size === 1) this.view.setUint8(at + 1, n)
    else if (size === 2) this.view.setUint16(at + 1, n)
    else if (size === 4) this.view.setUint32(at + 1, n)
    return this
  }

  int(v: number | bigint): this {
    if (typeof v === 'number' && !Number.isSafeInteger(v)) throw new RangeError(`${v} is no whole number`)
    const n = Number(v)
    if (n >= 0) {
      if (n < 0x80) return this.head(n, 0, 0)
      if (n < 0x100) return this.head(0xcc, 1, n)
      if (n < 0x10000) return this.head(0xcd, 2, n)
      if (n < 0x100000000) return this.head(0xce, 4, n)
    } else {
      if (n >= -0x20) return this.head(n & 255, 0, 0)
      if (n >= -0x80) return this.head(0xd0, 1, n)
      if (n >= -0x8000) return this.head(0xd1, 2, n)
      if (n >= -0x80000000) return this.head(0xd2, 4, n)
    }
    const at = this.room(9)
    this.b[at] = n < 0 ? 0xd3 : 0xcf
    this.view.setBigInt64(at + 1, BigInt(v))
    return this
  }

  float(v: number, size: number): this {
    const at = this.room(1 + size)
    this.b[at] = size === 4 ? 0xca : 0xcb
    if (size === 4) this.view.setFloat32(at + 1, v)
    else this.view.setFloat64(at + 1, v)
    return this
  }

  bool(v: boolean): this {
    return this.head(v ? 0xc3 : 0xc2, 0, 0)
  }

  nil(): this {
    return this.head(0xc0, 0, 0)
  }

  string(s: string): this {
    const b = utf8.encode(s)
    const n = b.length
    return (n < 32 ? this.head(0xa0 | n, 0, 0) : n < 0x100 ? this.head(0xd9, 1, n) : n < 0x10000 ? this.head(0xda, 2, n) : this.head(0xdb, 4, n)).raw(b)
  }

  bytes(b: Uint8Array): this {
    const n = b.length
    return (n < 0x100 ? this.head(0xc4, 1, n) : n < 0x10000 ? this.head(0xc5, 2, n) : this.head(0xc6, 4, n)).raw(b)
  }

  array(n: number): this {
    return n < 16 ? this.head(0x90 | n, 0, 0) : n < 0x10000 ? this.head(0xdc, 2, n) : this.head(0xdd, 4, n)
  }

  map(n: number): this {
    return n < 16 ? this.head(0x80 | n, 0, 0) : n < 0x10000 ? this.head(0xde, 2, n) : this.head(0xdf, 4, n)
  }

  id(id: string): this {
    if (!id) return this.nil()
    const hex = (id[0] === '#' ? BigInt(id.slice(1)).toString(16) : id.replaceAll('-', '')).padStart(32, '0')
    if (!/^[0-9a-f]{32}$/i.test(hex)) throw new TypeError(`${id} is no id`)
    return this.bytes(Uint8Array.from(hex.match(/../g)!, x => parseInt(x, 16)))
  }
}

/** How many bytes an int like `uint16` has. */
export const sizeOf = (as: string) => parseInt(as.replace(/\D+/, '')) / 8

/** Reads a value of a type. */
export function read(r: Reader, t: Type): any {
  switch (t.is) {
    case 'bool': return r.bool()
    case 'int': return r.int()
    case 'bigint': return r.bigint()
    case 'float32':
    case 'float64': return r.float()
    case 'string': return r.string()
    case 'bytes': return r.bytes().slice()
    case 'time': return new Date(Number(r.bigint() / 1000000n))
    case 'duration': return Number(r.bigint()) / 1e6
    case 'id': return r.id()
    case 'packed': return r.int() / t.scale!
    case 'list': return Array.from({ length: r.array() }, () => read(r, t.of as Type))
    case 'map': return Object.fromEntries(Array.from({ length: r.map() }, () => [r.string(), read(r, t.of as Type)]))
    case 'struct': return t.row ? readRow(r, layoutOf(t)) : readStruct(r, layoutOf(t))
  }
}

/** What is the same for all values of a struct. */
interface Layout {
  members: { name: string; type: Type; size: number }[]
  /** It has all members, so that a copy is quick to fill in. */
  blank: Record<string, unknown>
}

const layouts = new WeakMap<Type, Layout>()

function layoutOf(t: Type): Layout {
  let layout = layouts.get(t)
  if (!layout) {
    const members = Object.entries(t.of!).map(([name, type]) => ({ name, type, size: t.row ? sizeOf(type.as) : 0 }))
    layout = { members, blank: Object.fromEntries(members.map(m => [m.name, null])) }
    layouts.set(t, layout)
  }
  return layout
}

function readStruct(r: Reader, { members, blank }: Layout): object {
  if (r.array() !== members.length) throw new TypeError('another struct')

  const value = { ...blank }
  for (const { name, type } of members) value[name] = read(r, type)
  return value
}

function readRow(r: Reader, { members, blank }: Layout): object {
  const value = { ...blank }
  let at = r.pass(r.bin())
  for (const { name, type, size } of members) {
    let v = 0
    for (let i = size; i-- > 0;) v = v * 256 + r.b[at + i]!
    if (type.as![0] !== 'u' && r.b[at + size - 1]! >= 0x80) v -= 2 ** (8 * size)
    value[name] = v / type.scale!
    at += size
  }
  if (at > r.at) throw new TypeError('another struct')
  return value
}

/** Orders bytes. */
export function order(a: Uint8Array, b: Uint8Array): number {
  const i = a.findIndex((x, i) => x !== b[i])
  return i < 0 ? a.length - b.length : a[i]! - (b[i] ?? -1)
}
