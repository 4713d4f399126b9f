import { Writer, type Type } from './codec.js';
type Limit = number | bigint | undefined;
/** Throws the error for a value, which `name` names and `must` says what is wrong with. */
export declare function refuse(name: string, v: any, must: string): never;
/** Refuses a Map, a FormData and the like, whose entries are not their properties. */
export declare const plain: (v: any, name: string) => object;
/** Throws unless so many bytes of values fit into a frame. */
export declare function checkSize(name: string, bytes: number): void;
/** The limits of a number or a length. Those of a duration are in nanoseconds. */
export declare const limits: (t: Type) => [Limit, Limit];
/** The allowed values, if the type lists them. */
export declare const choices: (t: Type) => unknown[] | undefined;
/** Writes a value of a type, or throws a RangeError that calls it `name`. */
export declare function write(w: Writer, t: Type, v: any, name?: string): void;
/** The bytes of a value that fits into a frame. */
export declare function bytesOf(t: Type, v: any, name: string): Uint8Array;
/** A value as the server will read it. */
export declare const checked: (t: Type, v: any, name: string) => any;
/** Checks the parent and a zone of a location or an interest. */
export declare const checkParent: (v: unknown) => string;
export declare const checkZone: (v: unknown) => number;
/** Whether two values of a field are the same. */
export declare function same(a: any, b: any): boolean;
export {};
