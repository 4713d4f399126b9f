import type { Reader } from './codec.js';
import { ServerError } from './errors.js';
/** Settles like `promise`, or rejects with the signal's reason as soon as that is aborted. */
export declare function abortable<T>(signal: AbortSignal | undefined, promise: Promise<T>): Promise<T>;
export declare function sleep(ms: number): Promise<void>;
/** The bit of a context which says that the library reopens an interest. If that is no longer allowed, the server only refuses it. */
export declare const reopening: number;
type Done = (error: ServerError | null, r?: Reader) => void;
export declare class Requests {
    /** The number of the last request. */
    context: number;
    /** How many sessions have ended. */
    session: number;
    /** Why the world is closed, once it is. */
    over?: ServerError;
    /** A daemon has died, and the session went on at another one. */
    failedOver: boolean;
    private waiting;
    /** What was asked of a daemon that has died. */
    private lost;
    /** Whether all requests are answered. */
    get idle(): boolean;
    /** A number for a request, whose answer `done` gets. `again` repeats one whose effect ends with the session. `mark`: 0 or `reopening`. */
    ask(done: Done, again?: (context: number) => unknown, mark?: number): number;
    answer(context: number, error: ServerError | null, r?: Reader): void;
    /** Asks for something that ends with the session, and waits until it is done. */
    done(request: (context: number) => unknown, mark?: number): Promise<void>;
    /** Fails all that wait. The server may have carried them out. */
    lose(why: ServerError): void;
    /** The daemon has died. `rename` gives the objects their new aliases, with which the requests are repeated that can be. */
    failOver(rename: () => void): void;
    /** The other requests fail when the view is current again, so that the game can see what has become of them. */
    caughtUp(): void;
}
export {};
