/** The two arguments of React's useSyncExternalStore. Both functions keep their identity, and need no `this`. */
export interface Store<T> {
    /** Calls the listener after each change, until the returned function is called. Changes that come together are reported once. */
    subscribe(this: void, listener: () => void): () => void;
    /** Returns the same frozen value until something changes. */
    getSnapshot(this: void): T;
}
export declare class Snapshots<T extends object> implements Store<T> {
    private take;
    private snapshot?;
    private listeners;
    private due;
    constructor(take: () => T);
    subscribe: (listener: () => void) => (() => void);
    getSnapshot: () => T;
    changed(): void;
}
