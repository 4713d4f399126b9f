import type { Entry } from './entry.js';
export declare class Listeners {
    /**
     * The timeline. It learns of an entry after the game's handlers, and of a leave before them. So what those give to
     * `later` surrounds all frames that show the object.
     */
    observer?: (e: Entry, what: string) => void;
    /** By class. The lists are replaced, not changed, because handlers may add and remove handlers. */
    private lists;
    /** The same for a class together with its ancestors. */
    private inherited;
    /** Returns a function that removes them again. */
    add(type: string, handlers: object): () => void;
    /** The first handlers for that object that have one of that name. */
    find(e: Entry, name: string): any;
    tell(e: Entry, what: string, ...args: any[]): void;
    private all;
    private replace;
    private of;
}
