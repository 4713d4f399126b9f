// The client of otpd for browsers and Node.js. See README.md.

import { ServerError } from './errors.js'
import { Session } from './world.js'

export { connect } from './connect.js'
export type { Allowed, Class, Field, Game, Given, Handlers, Own, Schema, Thing, Values } from './schema.js'
export type { Type } from './codec.js'
export type { Interest } from './interests.js'
export type { Carrier } from './link.js'
export type { Store } from './stores.js'
export type { CallOptions } from './options.js'
export type { Options, World } from './world.js'
export { Smoother } from './smoother.js'
export { openTable, type RowOf, type Table } from './table.js'
export { Clock } from './time.js'
export { ServerError, Session }

// Values as they travel, for tools and tests.
export { Reader, Writer, read } from './codec.js'
export { difference } from './compare.js'
export { write } from './values.js'
