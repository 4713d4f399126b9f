import type { Carrier } from './link.js';
/** The options of `connect`. W is the game's `World`. */
export interface OptionsFor<W> {
    /** The version of the game, if the server asks for one. */
    version?: string;
    /** Free text for the server's log. */
    meta?: string;
    /** Use only this carrier. The default is WebTransport, and WebSocket where that does not work. */
    carrier?: Carrier;
    /** Cancels `connect`, which then rejects with the signal's reason. Once connected, it closes the world. */
    signal?: AbortSignal;
    /**
     * Logs the player in at the start of each session: the first one, and any that replaces one which has ended, after a restart of the
     * server for example. Make its requests through its argument: all others wait until it is done. It runs again if it fails because of the
     * network, or because the server is not ready, for which the first login waits 10 s. To decide that yourself, set `retry` to true or false
     * on the error that you throw.
     * It does not run when a page resumes a saved session: see `player`.
     */
    login?(world: W): Promise<unknown>;
    /**
     * Who is playing, such as the name of the account. The next page in the same tab resumes the session if it names the same player. Without
     * it only a reload does.
     */
    player?: string;
    /** Called with false when the connection is lost and the client looks for another one, and with true when it has one. */
    connected?(connected: boolean): void;
    /**
     * The server will shut down at `until`, and waits for this player to finish and close the world. Undefined: it keeps running after all.
     * Players can continue at the address `to`, or if that is empty, at the same one once a server is back.
     */
    draining?(until: Date | undefined, to: string): void;
}
/** The options of a call, and of `own`. */
export interface CallOptions {
    /** Stops waiting: the promise rejects with the signal's reason. A call that was sent already is carried out all the same. */
    signal?: AbortSignal;
    /**
     * Of a call: how many milliseconds the game has for its answer. The default is the `timeout=` in the call's tag, which is also the most.
     * Without such a tag the default is 10 s, and the most is the server's, 60 s.
     */
    timeout?: number;
}
