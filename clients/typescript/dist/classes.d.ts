import type { Kind } from './entry.js';
import type { Field, Schema, Thing } from './schema.js';
export declare class Classes {
    schema: Schema<unknown>;
    readonly follows: boolean;
    private invoke;
    /** By the server's numbers. A class that this client does not know leaves a gap. */
    kinds: (Kind | undefined)[];
    /** The server's schema; the game's own until the server has sent another. */
    server: Schema<unknown>;
    /** Objects keep their kind, so a kind is updated in place when the schema changes. */
    private known;
    /**
     * @param follows the schema came from the server, and is replaced when that has another.
     * @param invoke sends an event or makes a call.
     */
    constructor(schema: Schema<unknown>, follows: boolean, invoke: (o: Thing, f: Field, ...args: any[]) => Promise<any>);
    named(name: string): Kind | undefined;
    /** Takes in the server's schema. Returns the first difference if it contradicts the schema that the client had so far. */
    adopt(server: Schema<unknown>): string | undefined;
    /** Gives classes the numbers of the server. */
    number(names: (string | null | undefined)[]): void;
    /** @param compatible fields keep their identity, by which writes in flight find them. */
    private update;
}
