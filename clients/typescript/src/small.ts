// Small values: latest values that come as differences from earlier ones. docs/games/writing-a-client.md has the format.

import { Reader, Writer, skip } from './codec.js'
import type { Entry } from './entry.js'

/** A record has a difference for the serial, and for each of the first 28 numbers of the value. */
const maxDiffs = 29
const diffLimit = 2 ** 47
/** From this size on, the next record has only the change of a difference. */
const relativeFrom = 2 ** 20
const varintLimit = 2 ** 49
const maxValue = 255

/** A value that came on the stream, with the number of its frame. */
interface Base {
  frame: number
  serial: number
  value: Uint8Array
}

/** Decodes the Small frames of a session. */
export class SmallValues {
  /** The last two bases of each object and field number, the newer one first. */
  private bases = new WeakMap<Entry, Map<number, [Base, Base | undefined]>>()
  /** The number of the last frame on the stream. */
  private last = 0
  private diffs = new Float64Array(maxDiffs)
  private sum = new Writer()

  /** @param hear takes each value, as that of a Latest. */
  constructor(private aliases: Map<number, Entry>, private hear: (e: Entry, serial: number, field: number, value: Reader) => void) {}

  /** Drops all bases. */
  reset(): void {
    this.bases = new WeakMap()
    this.last = 0
  }

  read(frame: number, records: Uint8Array, datagram: boolean): void {
    if (!datagram) this.last = frame
    if (frame > this.last) return // it has overtaken its bases

    const r = new Reader(records)
    let alias = 0
    let field = 0
    this.resetDiffs()

    while (r.at < records.length) {
      const step = varint(r, 2 ** 32 - alias)
      if (!step) {
        field = varint(r, varintLimit)
        alias = 0
        this.resetDiffs()
        continue
      }

      alias += step
      const e = this.aliases.get(alias)
      const bases = e && this.bases.get(e)?.get(field)
      const base = datagram ? bases?.find(b => b && b.frame <= frame) : bases?.[0]
      const code = varint(r, 2 << maxDiffs)
      const next = code & 1 ? this.readWhole(r, code >> 1, frame) : this.readDifference(r, code >> 1, frame, base)
      if (!e || !next) continue

      if (!datagram) {
        if (!this.bases.has(e)) this.bases.set(e, new Map())
        this.bases.get(e)!.set(field, [next, base])
      }
      this.hear(e, next.serial, field, new Reader(next.value))
    }
  }

  private resetDiffs(): void {
    this.diffs.fill(0)
    this.diffs[0] = 1
  }

  private readWhole(r: Reader, size: number, frame: number): Base {
    const serial = r.b[r.at]! | (r.b[r.at + 1]! << 8)
    const value = r.b.slice(r.at + 2, r.at + 2 + size)
    if (size > maxValue || skip(value, 0) !== size) throw new RangeError('a record does not have exactly one small value')

    r.at += 2 + size
    this.resetDiffs()
    return { frame, serial, value }
  }

  private readDifference(r: Reader, mask: number, frame: number, base: Base | undefined): Base | undefined {
    const { diffs } = this
    for (let i = 0; mask >> i; i++) {
      if (!((mask >> i) & 1)) continue
      const zigzag = varint(r, varintLimit)
      const x = zigzag % 2 ? -(zigzag + 1) / 2 : zigzag / 2
      diffs[i] = Math.abs(diffs[i]!) >= relativeFrom ? diffs[i]! + x : x
      if (Math.abs(diffs[i]!) >= diffLimit) throw new RangeError('a difference is too large')
    }

    return base && { frame, serial: (base.serial + diffs[0]!) & 0xffff, value: this.add(base.value) }
  }

  /** Returns a value with the differences added to its numbers. */
  private add(base: Uint8Array): Uint8Array {
    const { sum } = this
    const b = base.slice() // all but ints keep their size, and are changed here
    const r = new Reader(b)
    let count = 0
    let copied = 0
    const next = () => this.diffs[++count] ?? 0

    while (r.at < b.length) {
      const { at } = r
      const c = b[at]!
      if (isInt(b, at)) {
        const n = c === 0xcf || c === 0xd3 ? BigInt.asIntN(64, r.bigint() + BigInt(next())) : r.int() + next()
        sum.part(b, copied, at).int(n)
        copied = r.at
      } else if (c === 0xc2 || c === 0xc3) {
        b[r.at++] = c ^ (next() & 1)
      } else if (c === 0xca || c === 0xcb) {
        r.float()
        for (let i = at + 4; i < r.at; i += 4) addToWord(b, i, i - 4, next())
      } else if (c >= 0xc4 && c <= 0xc6) {
        for (let i = r.pass(r.bin()); i < r.at; i += 2) addToWord(b, i, Math.min(i + 2, r.at), next())
      } else if (c >> 4 === 9 || c === 0xdc || c === 0xdd) {
        r.array()
      } else if (c >> 4 === 8 || c === 0xde || c === 0xdf) {
        r.map()
      } else {
        r.value()
      }
    }
    return copied ? sum.part(b, copied, b.length).take() : b
  }
}

/** Whether an int below 2^63 starts there. */
function isInt(b: Uint8Array, at: number): boolean {
  const c = b[at]!
  if (c === 0xcf) return b[at + 1]! < 0x80
  return c < 0x80 || c >= 0xe0 || (c >= 0xcc && c <= 0xd3)
}

/** Adds to the number whose lowest byte is at `low`, and whose highest is next to `end`. It wraps around. */
function addToWord(b: Uint8Array, low: number, end: number, diff: number): void {
  for (let i = low, carry = diff; i !== end; i += Math.sign(end - low)) {
    carry += b[i]!
    b[i] = carry
    carry = Math.floor(carry / 256)
  }
}

/** Reads an unsigned LEB128 number below a limit. */
function varint(r: Reader, limit: number): number {
  for (let n = 0, unit = 1; unit < varintLimit && r.at < r.b.length; unit *= 128) {
    const c = r.b[r.at++]!
    n += (c & 0x7f) * unit
    if (n >= limit) break
    if (c < 0x80) return n
  }
  throw new RangeError('a number is cut short or too large')
}
