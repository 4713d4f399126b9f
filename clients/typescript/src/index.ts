// The client of otpd for browsers. See README.md.

import type { Game, Schema } from './schema.js'
import { ServerError } from './errors.js'
import type { Options } from './options.js'
import { Session, type World } from './world.js'

export type { Allowed, Class, Field, Game, Given, Handlers, Own, Schema, Thing, Values } from './schema.js'
export type { Type } from './codec.js'
export type { Interest } from './interests.js'
export type { Options } from './options.js'
export type { World } from './world.js'
export { Clock, Smoother } from './time.js'
export { ServerError, Session }

/** Reasons that pass: the server is full, or has no schema yet. */
const passing = [1, 126]

/**
 * Connects to a server, as `https://play.example.com:7198`. The schema is what `otpd schema ts` makes; without one the server is asked,
 * and nothing has types.
 */
export async function connect<G extends Game = Game>(url: string, schema?: Schema<G> | null, options: Options<G> = {}): Promise<World<G>> {
  if (schema && !schema.classes) throw new TypeError('no schema')
  for (let wait = 50; ; wait *= 2) {
    const classes = schema ?? (await (await fetch(new URL('schema.json', new URL(url, globalThis.location?.href)))).json())
    const session = new Session<G>(url, classes, options, !schema)
    try {
      await session.start(url)
      return session as unknown as World<G>
    } catch (e) {
      if (!(e instanceof ServerError && passing.includes(e.reason)) || wait > 3000) throw e
    }
    await new Promise(resolve => setTimeout(resolve, wait))
  }
}

// Values as they travel, for tools and tests.
export { Reader, Writer, read } from './codec.js'
export { difference } from './compare.js'
export { write } from './values.js'
