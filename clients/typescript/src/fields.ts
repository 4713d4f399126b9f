// The fields of an object as frames carry them.

import { Reader, read, unhex } from './codec.js'
import { hasEntries, whole } from './entries.js'
import type { Entry, Place } from './entry.js'
import { ServerError } from './errors.js'
import { filled } from './longer.js'
import type { Field } from './schema.js'
import { bytesOf } from './values.js'

/** A value that is ready to be sent: its field, the value as others will see it, and its bytes. */
export interface Encoded {
  f: Field
  v: any
  b: Uint8Array
}

/** Checks a value for a set or an event, or else for a call. The server would end the session for all that this throws for. */
export function encode(e: Entry, name: string, v: any, call = false): Encoded {
  const f = e.kind.named.get(name)
  if (!f?.type || call !== (f.kind === 'call')) throw new TypeError(`${e.kind.name} has no ${call ? 'call' : 'field'} ${name}.`)
  const full = `${e.kind.name}.${name}`
  const served = e.kind.served.get(f.n)
  if (!served || e.unbound) throw new ServerError(`The server's schema has no ${full}.`, served ? 23 : 4)
  if (f.send !== 'all' && !(f.send && e.owned) && !e.granted?.includes(name)) throw new ServerError(`This client may not set or send ${full}.`, 11)
  const b = bytesOf(served.type!, f.longer ? filled(f.type, v, f.kind ? undefined : e.o[name], full) : v, full)
  return { f, v: read(new Reader(b), f.type), b } // as others see it
}

/** Whether the server's schema gives a field a keyword. */
export function has(e: Entry, f: Field, keyword: string): boolean {
  return !!e.kind.served.get(f.n)?.keywords?.split(/\W+/).includes(keyword)
}

export function place(r: Reader): Place {
  if (r.nil()) return { parent: '', zone: 0 }
  r.array()
  return { parent: r.id(), zone: r.int() }
}

/** Reads fields, and tells each that is known. `bases`: they are of an entry or update, whose maps and lists are the bases of patches. */
export function fields(e: Entry, r: Reader, tell: (f: Field, v: any) => void, bases = false): void {
  for (let n = r.nil() ? 0 : r.map(); n > 0; n--) field(e, r.int(), r, tell, bases)
}

export function field(e: Entry, n: number, r: Reader, tell: (f: Field, v: any) => void, bases = false): void {
  const f = e.kind.number.get(n)
  if (bases && f && hasEntries(f)) r = new Reader(whole(e, f, r))
  if (f?.parts) {
    r.array()
    for (const part of f.parts) field(e, part, r, tell)
  } else if (!f) r.value()
  else tell(f, r.nil() ? zero(f) : read(r, f.type!))
}

export function zero(f: Field): any {
  return f.zero && read(new Reader(unhex(f.zero)), f.type!)
}
