import type { Type } from './codec.js';
import type { Schema } from './schema.js';
/** Returns a schema with the longer types of the server's, as evolve.Grow does. */
export declare function grow(own: Schema<unknown>, server: Schema<unknown>): Schema<unknown>;
/** Returns v with the parts that it lacks: those of old, or zero. The rules are those of fields.Type.Reshape. */
export declare function filled(t: Type, v: any, old?: any, name?: string): any;
