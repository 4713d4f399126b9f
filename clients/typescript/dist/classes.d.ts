import type { Class, Field, Schema, Thing } from './schema.js';
/** A class with its fields indexed. */
export interface Kind extends Class {
    number: Map<number, Field>;
    named: Map<string, Field>;
    /** The prototype of its objects, which has a method for each event and call. */
    make: object;
}
export declare class Classes {
    readonly schema: Schema<unknown>;
    private invoke;
    /** By the server's numbers. A class that this client does not know leaves a gap. */
    kinds: (Kind | undefined)[];
    /** @param invoke sends an event or makes a call. */
    constructor(schema: Schema<unknown>, invoke: (o: Thing, f: Field, ...args: any[]) => Promise<any>);
    named(name: string): Kind | undefined;
    /** Takes in the text of the server's schema. What differs besides the numbers of classes is compatible, or does not decode. */
    adopt(text: string): void;
    /** Gives classes the numbers of the server. */
    number(names: (string | null | undefined)[]): void;
    private kind;
}
