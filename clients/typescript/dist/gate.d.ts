import { ServerError } from './errors.js';
/** One run of the game's login function. */
export interface Run {
    /** Its stand-ins for the world and the UberDOGs. */
    keys: Set<object>;
    /** Why its session has ended. */
    lost?: ServerError;
}
export interface Waiting {
    /** The class and name of a call. */
    call?: string;
    signal?: AbortSignal;
    /** How many milliseconds it may wait; by default there is no limit. */
    timeout?: number;
}
export declare class Gate {
    /** The session has left the anonymous state. */
    established: boolean;
    /**
     * The calls with which logins have authenticated. They pass until the session is established, for a login that makes them through the
     * game's own variable instead of its argument.
     */
    logins: Set<string>;
    /** The login that runs in this session. */
    current?: Run;
    private closed;
    /** The login function is on the stack. */
    private inside;
    private runs;
    private held;
    /** The session has ended. Requests wait from now on. */
    close(why: ServerError): void;
    /** Sends what has waited, in order. */
    open(): void;
    /** Runs the login function. */
    login(start: (run: Run) => unknown): Promise<void>;
    /** The login on whose behalf a request through `who` is made, if any. */
    runOf(who: object): Run | undefined;
    /** Calls `send` now, or when the login is done. `who` is the world or UberDOG through which the game has made the request. */
    pass<T>(who: object, send: () => Promise<T>, { call, signal, timeout }?: Waiting): Promise<T>;
}
