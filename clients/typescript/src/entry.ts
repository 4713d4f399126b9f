// What the client knows of one object.

import type { Class, Field } from './schema.js'
import type { Snapshots } from './stores.js'

/** A class with its fields indexed. */
export interface Kind extends Class {
  number: Map<number, Field>
  named: Map<string, Field>
  /** The fields as the server declares them, by number. Its limits are the ones that count. */
  served: Map<number, Field>
  /** The prototype of its objects, which has a method for each event and call. */
  make: Record<string, any>
}

export interface Place {
  parent: string
  zone: number
}

/** A latest value that was set here and is not acknowledged. */
export interface Sent {
  f: Field
  v: any
  b: Uint8Array
  serial: number
  at: number
  streamed?: boolean
  /** A newer one follows: nobody waits for it. */
  past?: boolean
}

/** What is known of an object besides what the game sees. */
export interface Entry {
  o: any
  kind: Kind
  ref: number
  life: bigint
  /** Fields that this client may set beyond the schema. */
  granted?: string[]
  /** It is an UberDOG that the server does not have. */
  unbound?: boolean
  seen?: boolean
  owned?: boolean
  told?: boolean
  entered?: boolean
  /** The serial that a latest value has to be newer than, and the fields that have heard a newer one. */
  serial: number
  heard: Map<Field, number>
  /** Own writes in flight, and what the value is without them. `heard`: the server has sent that since its last answer. */
  pending: Map<Field | null, { count: number; truth: any; heard?: boolean }>
  /** By field number, the last large maps and lists that came on the stream. Patches apply to these. */
  bases?: Map<number, Uint8Array>
  sent: Sent[]
  /** Writes on the stream that are not settled. */
  streaming: number
  /** How many milliseconds apart its positions come, if they are rare. */
  interval?: number
  /** Set once the game watches the object. It is told of each change of o. */
  store?: Snapshots<any>
}

/** Whether a serial of 16 bits is newer than another. */
export const newer = (a: number, b: number) => ((a - b) << 16) >> 16 > 0

/** By how many serials a value may be late: a quarter of all. */
const mostLate = 2 ** 14

/** By how many serials a datagram may be ahead of the stream. More is taken for a serial from before the counter wrapped around. */
const mostEarly = 2 ** 10

/** How far the counter goes from one serial to another. */
const distance = (from: number, to: number) => (to - from) & 0xffff

/** Gives all fields a serial, except those that have heard one of the next `ahead`. */
export function countFrom(e: Entry, serial: number, ahead = mostEarly): void {
  e.serial = serial & 0xffff
  for (const [f, heard] of e.heard) {
    if (heard === e.serial || distance(e.serial, heard) > ahead) e.heard.delete(f)
  }
}

/** Whether a latest value with that serial is newer than what was heard; it counts as heard then. */
export function fresh(e: Entry, f: Field, serial: number): boolean {
  if (!newer(serial, e.heard.get(f) ?? e.serial)) return false
  e.heard.set(f, serial)

  // The serials of fields that stand still follow the counter. Half a round behind, they would count as newer.
  if (distance(e.serial, serial) > mostLate + 256) countFrom(e, serial - mostLate, mostLate) // in steps, which is cheaper
  return true
}
