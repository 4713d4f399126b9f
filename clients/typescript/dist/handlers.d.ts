import type { Entry } from './entry.js';
export declare class Listeners {
    private handlers;
    add(type: string, handlers: object): void;
    /** The first handlers for that object that have one of that name. */
    find(e: Entry, name: string): any;
    tell(e: Entry, what: string, ...args: any[]): void;
}
/** Runs the game's code, whose errors are its own. */
export declare function run(f: () => void): void;
