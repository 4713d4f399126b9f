import type { Game } from './schema.js';
import { type Store } from './stores.js';
import type { World } from './world.js';
/** The rows of the version in force, with the columns that players get. As a store, it gives `rows`. */
export interface Table<Row> extends Store<readonly Row[]> {
    /** In the order of their file. A new version is a new array. */
    readonly rows: readonly Row[];
    /** Returns the row whose first column has that value. */
    get(key: Row[keyof Row]): Row | undefined;
    /** Asks for the version in force now. The table does that by itself, so this is for when a price was refused. */
    refresh(): Promise<void>;
}
/** The type of the rows that the UberDOG of a table has. */
export type RowOf<Dog> = 0 extends 1 & Dog ? any : Dog extends {
    Page(name: string): Promise<readonly (infer Row)[]>;
} ? Row : never;
/**
 * Returns a table of the game, and keeps it up to date until the world is closed. The player has to be logged in. A browser
 * stores the rows, and downloads only the parts that have changed since its last visit. Later calls return the same table.
 *
 * @param name that of the table's struct, with Table after it.
 */
export declare function openTable<G extends Game, K extends keyof G['uberdogs'] & `${string}Table`>(world: World<G>, name: K): Promise<Table<RowOf<G['uberdogs'][K]>>>;
