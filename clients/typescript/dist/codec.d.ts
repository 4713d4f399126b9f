import type { Program } from './pattern.js';
/** What a value looks like, as `otpd schema ts` writes it. */
export interface Type {
    is: 'bool' | 'int' | 'bigint' | 'float32' | 'float64' | 'string' | 'bytes' | 'time' | 'duration' | 'id' | 'list' | 'map' | 'struct' | 'packed';
    /** Of a number its least value, else its least length. */
    min?: number;
    max?: number;
    /** The allowed values. */
    one?: (number | string)[];
    /** The pattern of a string: as declared, as a program, and in JavaScript's syntax. This library runs the program. */
    source?: string;
    program?: Program;
    pattern?: string;
    /** The type's name in Go, where `is` stands for several. */
    kind?: string;
    /** Of an int of 64 bits, or a duration in nanoseconds: min, max and one, without lost digits. */
    lo?: string;
    hi?: string;
    ints?: string[];
    /** Of the keys of a map, if they have limits. */
    key?: Type;
    /** Of the elements; of a struct's members by name. */
    of?: Type | Record<string, Type>;
    /** Of a packed number: the int that travels, as `int16`, which is the value times scale, brought into [0, mod). */
    as?: string;
    scale?: number;
    mod?: number;
    /** Of a struct: all members are packed, and travel as one row of bytes. */
    row?: boolean;
}
export declare const hex: (b: Uint8Array) => string;
export declare const unhex: (s: string) => Uint8Array<ArrayBuffer>;
export declare const utf8: TextEncoder;
/** Reads msgpack from the front of some bytes. What is cut short or of another type throws. */
export declare class Reader {
    readonly b: Uint8Array;
    at: number;
    constructor(b: Uint8Array);
    private fail;
    /** A big-endian number of so many bytes. */
    private uint;
    /** Has the next four or eight bytes at its start, until the next call. */
    private words;
    /** Moves past so many bytes, and returns where they start. */
    pass(n: number): number;
    int(): number;
    bigint(): bigint;
    /** An int that is not one of 64 bits. */
    private int64;
    float(): number;
    bool(): boolean;
    private take;
    string(): string;
    /** Bytes; they share the memory of the frame. */
    bytes(): Uint8Array;
    /** How many bytes follow. */
    bin(): number;
    /** How many elements follow. */
    array(): number;
    /** How many pairs follow. */
    map(): number;
    nil(): boolean;
    /** A DoID: a UUID, #4670 for a well-known one, or '' for none. */
    id(): string;
    /** The bytes of the next value, whatever it is. */
    value(): Uint8Array;
}
/** Where the value at `at` ends; -1: some of it is still to come. */
export declare function skip(b: Uint8Array, at: number): number;
/** Writes msgpack. */
export declare class Writer {
    private b;
    private view;
    private n;
    get length(): number;
    /** All that was written; the writer begins anew. */
    take(): Uint8Array<ArrayBuffer>;
    /** Makes room for n bytes, and gives their place. */
    private room;
    raw(b: Uint8Array): this;
    /** A few of some bytes. A subarray would make the engine move a small array out of its heap. */
    part(b: Uint8Array, from: number, to: number): this;
    /** A byte, and a big-endian number of so many bytes behind it. */
    private head;
    int(v: number | bigint): this;
    float(v: number, size: number): this;
    bool(v: boolean): this;
    nil(): this;
    string(s: string): this;
    bytes(b: Uint8Array): this;
    array(n: number): this;
    map(n: number): this;
    id(id: string): this;
}
/** How many bytes an int like `uint16` has. */
export declare const sizeOf: (as: string) => number;
/** Reads a value of a type. */
export declare function read(r: Reader, t: Type): any;
/** Orders bytes. */
export declare function order(a: Uint8Array, b: Uint8Array): number;
