import { Reader } from './codec.js';
import type { Entry, Place } from './entry.js';
import type { Field } from './schema.js';
/** A value that is ready to be sent: its field, the value as others will see it, and its bytes. */
export interface Encoded {
    f: Field;
    v: any;
    b: Uint8Array;
}
/** Checks a value for a set or an event, or else for a call. The server would end the session for all that this throws for. */
export declare function encode(e: Entry, name: string, v: any, call?: boolean): Encoded;
/** Whether the server's schema gives a field a keyword. */
export declare function has(e: Entry, f: Field, keyword: string): boolean;
export declare function place(r: Reader): Place;
/** Reads fields, and tells each that is known. `bases`: they are of an entry or update, whose maps and lists are the bases of patches. */
export declare function fields(e: Entry, r: Reader, tell: (f: Field, v: any) => void, bases?: boolean): void;
export declare function field(e: Entry, n: number, r: Reader, tell: (f: Field, v: any) => void, bases?: boolean): void;
export declare function zero(f: Field): any;
