import type { Game, Schema } from './schema.js';
import { ServerError } from './errors.js';
import type { Options } from './options.js';
import { Session, type World } from './world.js';
export type { Allowed, Class, Field, Game, Given, Handlers, Own, Schema, Thing, Values } from './schema.js';
export type { Type } from './codec.js';
export type { Interest } from './interests.js';
export type { Options } from './options.js';
export type { World } from './world.js';
export { Clock, Smoother } from './time.js';
export { ServerError, Session };
/**
 * Connects to a server, as `https://play.example.com:7198`. The schema is what `otpd schema ts` makes; without one the server is asked,
 * and nothing has types.
 */
export declare function connect<G extends Game = Game>(url: string, schema?: Schema<G> | null, options?: Options<G>): Promise<World<G>>;
export { Reader, Writer, read } from './codec.js';
export { difference } from './compare.js';
export { write } from './values.js';
