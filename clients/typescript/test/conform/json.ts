// Converts between the library's values and those of the driver protocol. It checks nothing: that is the library's job.

import type { Type } from '@otpd/client'

export type Json = null | boolean | number | string | Json[] | { [key: string]: Json }

/** Converts each element of a list, a map or a struct. Other values stay as they are. What the server's longer types add is left out. */
function each<From, To>(t: Type, v: From, convert: (t: Type, v: From) => To, trims = false): From | To[] | Record<string, To> {
  if (t.is === 'list') return (v as From[]).slice(0, t.kind === 'array' && trims ? t.max : undefined).map(x => convert(t.of as Type, x))
  if (t.is !== 'map' && t.is !== 'struct') return v
  const typeOf = (key: string) => (t.is === 'map' ? (t.of as Type) : (t.of as Record<string, Type>)[key]!)
  return Object.fromEntries(Object.entries(v as Record<string, From>).filter(([key]) => !trims || typeOf(key)).map(([key, x]) => [key, convert(typeOf(key), x)]))
}

export function fromJSON(t: Type, v: Json): unknown {
  switch (t.is) {
    case 'bigint': return /^-?\d+$/.test(String(v)) ? BigInt(String(v)) : Number(v)
    case 'int':
    case 'float32':
    case 'float64':
    case 'packed': return Number(v)
    case 'bytes': return Uint8Array.from(String(v).slice(2).match(/../g) ?? [], x => parseInt(x, 16))
    case 'time': return new Date(String(v))
    case 'duration': return Number(v) / 1e6
    case 'id': return v === 'none' ? '' : v
    default: return each(t, v, fromJSON)
  }
}

export function toJSON(t: Type, v: unknown): Json {
  switch (t.is) {
    case 'bigint':
    case 'float32':
    case 'float64': return Object.is(v, -0) ? '-0' : String(v)
    case 'bytes': return '0x' + Array.from(v as Uint8Array, x => x.toString(16).padStart(2, '0')).join('')
    case 'time': return (v as Date).toISOString()
    case 'duration': return String(BigInt(Math.round((v as number) * 1e6)))
    case 'id': return (v as string) || 'none'
    default: return each(t, v, toJSON, true) as Json
  }
}
