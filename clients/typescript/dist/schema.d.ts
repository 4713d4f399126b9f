import type { Type } from './codec.js';
/** A game's classes, as `otpd schema ts` writes them; G has their types. */
export interface Schema<G = Game> {
    /** SHA-256 of the schema's text, in hex. */
    hash: string;
    /** In the order of their numbers. */
    classes: Class[];
    /** Classes of the UberDOGs, by their ids. */
    uberdogs: Record<string, string>;
    /** Ids of the UberDOGs that can be reached before login. */
    anonymous: string[];
    /** It is from `otpd schema ts --strict`: a field that the client may not see is undefined. */
    strict?: boolean;
    readonly game?: G;
}
export interface Class {
    name: string;
    /** The class itself and all that it inherits from. */
    is: string[];
    parents?: string[];
    fields: Field[];
}
export interface Field {
    n: number;
    name: string;
    /** What it is, if not a value that objects have. */
    kind?: 'event' | 'call' | 'molecular';
    type?: Type;
    reply?: Type;
    /** Of a molecular: the numbers of its parts. */
    parts?: number[];
    /** The value of new objects, as it travels, in hex. */
    zero?: string;
    /** Who may set or send it: all who see the object, or its owner. */
    send?: 'all' | 'owner';
    latest?: boolean;
    position?: boolean;
    /** It has the owner's inputs: so many per second. */
    input?: number;
    predicted?: boolean;
    /** Of a call, in milliseconds. */
    timeout?: number;
    /** From whom the value may be hidden: from others than the owner, or from all clients. */
    hidden?: 'others' | 'all';
    keywords?: string;
    /** The server's type is longer than the game's, and has replaced it here. The library sets this. */
    longer?: boolean;
    /** Its line in the schema's text. Only the class that declares the field has it. */
    line?: string;
}
/** The types of a game: what `otpd schema ts` calls Game. */
export interface Game {
    classes: Record<string, any>;
    uberdogs: Record<string, any>;
}
/** What every object has. Its fields, events and calls are beside it, by their names. */
export interface Thing {
    /** A UUID, or #4670 for a well-known object. */
    readonly id: string;
    /** The name of its class. */
    readonly type: string;
    /** Where it is: in a zone below another object. */
    readonly parent: string;
    readonly zone: number;
    /** This client may set what only owners may. */
    readonly owned: boolean;
    /** It has not left. */
    readonly here: boolean;
}
/** What may be given for a value: an int of 64 bits is read as a bigint, and can be given as a number. */
export type Given<T> = T extends bigint ? (bigint extends T ? bigint | number : T) : T extends Date | Uint8Array | string | number | boolean ? T : T extends object ? {
    [K in keyof T]: Given<T[K]>;
} : T;
/**
 * What the types of `otpd schema ts --strict` say under the key '~rights', which no object really has: all fields, and the keys of
 * those that the client may set, and may have handlers for.
 */
type Rights<O, What extends 'fields' | 'set' | 'hear'> = NonNullable<O['~rights' & keyof O]> extends infer R ? R[What & keyof R] : never;
/** Strict for the types of `otpd schema ts --strict`, else Loose. */
type IfStrict<O, Strict, Loose> = string extends keyof O ? Loose : '~rights' extends keyof O ? Strict : Loose;
/** An object as its owner has it. */
export type Own<O> = O extends {
    owned: false;
} ? never : O;
/** An object of which the client may also set or send the fields K. */
export type Allowed<O, K extends string> = IfStrict<O, O & {
    readonly [F in K & keyof Rights<O, 'fields'> as F extends keyof O ? never : F]: Rights<O, 'fields'>[F];
} & {
    readonly '~rights'?: {
        set: Record<K, true>;
    };
}, O>;
/** Values of some fields of an object. */
export type Values<O> = IfStrict<O, {
    [K in keyof O & string]?: K extends keyof Rights<O, 'set'> ? Given<Exclude<O[K], undefined>> : never;
}, {
    [K in keyof O as K extends keyof Thing ? never : O[K] extends (...args: any) => any ? never : K]?: Given<O[K]>;
}>;
/** What a game does when something happens to the objects of a class. */
export type Handlers<O> = {
    /** It came into view, or became this client's own. */
    enter?(o: O): void;
    /** It left the view; gone: it is no more. */
    leave?(o: O, gone: boolean): void;
    /** It is in another zone now. */
    move?(o: O): void;
} & IfStrict<O, FieldHandlers<O, Rights<O, 'fields'>, keyof Rights<O, 'fields'> & keyof Rights<O, 'hear'>>, FieldHandlers<O, O, Exclude<keyof O, keyof Thing>>>;
/** Somebody else set a field, sent an event, or calls what only owners answer. */
type FieldHandlers<O, Fields, Names extends keyof Fields> = {
    [K in Names]?: Fields[K] extends (arg: infer A) => Promise<infer R> ? (o: O, arg: A) => void | R | Promise<R> : (o: O, now: Fields[K], old: Fields[K], ...entry: 0 extends 1 & Fields[K] ? any[] : []) => void;
} & {
    [K in Names & string as [EntryOf<Fields[K]>] extends [never] ? never : `${K}Entry` extends keyof Fields ? never : `${K}Entry`]?: (o: O, ...change: EntryOf<Fields[K]>) => void;
};
/** An entry of a map or list was added (old is undefined), changed, or removed (now is undefined). */
type EntryOf<T> = 0 extends 1 & T ? never : T extends readonly (infer V)[] ? [index: number, now: V | undefined, old: V | undefined] : T extends object ? (string extends keyof T ? [key: string, now: T[keyof T] | undefined, old: T[keyof T] | undefined] : never) : never;
export {};
