import type { Schema } from './schema.js';
/** The first difference that makes two schemas incompatible, or undefined. */
export declare function difference(server: Schema<unknown>, own: Schema<unknown>): string | undefined;
