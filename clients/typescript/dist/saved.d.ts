import type { Wish } from './interests.js';
import type { Pass } from './line.js';
export interface Saved {
    pass: Pass;
    /** The addresses that the game had given. */
    given: string[];
    player?: string;
    /** When the page was left, in milliseconds since 1970. */
    left: number;
    established: boolean;
    /** The number of the last request: answers to older ones may still come. */
    context: number;
    /** The names of the classes, by the server's numbers. */
    names: (string | undefined)[];
    /** See Gate.logins. */
    logins: string[];
    /** The interests that the login has opened: as it asked for them, and as they are now. */
    interests: [string, Wish][];
    /** The objects that the client owned, by id, and what `allow` said of them. */
    owned: [string, string[] | undefined][];
}
export declare function save(saved: Saved): void;
/** Removes a saved session, and reports whether it was still there. */
export declare function remove(id: string): boolean;
/** The saved sessions of the world at these addresses, the newest first. Those that the server has given up are removed. */
export declare function find(given: string[]): Promise<Saved[]>;
/** Whether a saved session belongs to whoever opens this page: it has the same player, or this page is a reload of the one that saved it. */
export declare function fits(saved: Saved, player: string | undefined): boolean;
