import { Reader, type Type } from './codec.js';
import type { Entry } from './entry.js';
import type { Field } from './schema.js';
export declare const hasEntries: (f: Field) => boolean;
/**
 * Reads a value of a map or list from the stream, where a patch may stand for it, and returns its bytes. They are kept as the base of
 * the next patch, since the game may change the value that it sees.
 */
export declare function whole(e: Entry, f: Field, r: Reader): Uint8Array;
/** Tells each entry in which two values differ, as fields.Type.EntryChanges in Go does. What an added or removed one lacks is undefined. */
export declare function changes(t: Type, a: any, b: any, tell: (key: string | number, now: any, old: any) => void): void;
/** The runs in which two lists differ: x elements from i in a, and y elements from j in b. With `fixed`, no element changes its place. */
export declare function splices(a: any[], b: any[], fixed: boolean, equal: (a: any, b: any) => boolean): Generator<[i: number, j: number, x: number, y: number]>;
