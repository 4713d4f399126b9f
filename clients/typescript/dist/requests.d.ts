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
    private waiting;
    /** Whether all requests are answered. */
    get idle(): boolean;
    /** A number for a request, whose answer `done` gets. `lasts`: its effect outlives the session. `mark`: 0 or `reopening`. */
    ask(done: Done, lasts?: boolean, mark?: number): number;
    answer(context: number, error: ServerError | null, r?: Reader): void;
    /** Asks for something that ends with the session, and waits until it is done. */
    done(request: (context: number) => unknown, mark?: number): Promise<void>;
    /** Fails all that wait. The server may have carried them out. */
    lose(why: ServerError): void;
}
export {};
