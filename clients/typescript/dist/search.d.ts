import { type Carrier, type Link } from './link.js';
/** What the search needs of its line. */
interface Seeker {
    /** Whether it needs another connection. */
    needs(): boolean;
    /** Whether it has a session to return to. */
    returns(): boolean;
    dial(url: string, carrier: Carrier, signal: AbortSignal): Promise<Link>;
    /** Offers a connection, which the line uses or closes. `better`: it replaces one that works. */
    offer(link: Link, better: boolean): void;
}
export declare class Search {
    private given;
    private only;
    private roams;
    private line;
    /** The daemon that has the session, or had the last one. */
    at: string;
    /** Where a draining server has told its players to continue. */
    successor?: string;
    /** Where the session goes on if its daemon dies. */
    heirs: string[];
    /** The other daemons of the cluster. */
    private others;
    /** How many attempts this search has made. */
    private tries;
    /** When the addresses of the cluster are fetched again, and how much later once more if that brings none. */
    private due;
    private delay;
    /** The address of the next attempt, if one is likelier than the rest. */
    private first?;
    private turn;
    /** The address of the last attempt. */
    private last?;
    /** The open attempts, the oldest first, with their address and carrier. */
    private open;
    /** Those by WebSocket that are younger than dialBusy. */
    private young;
    /** Ends the race for a first connection. */
    private racing?;
    private running;
    private began;
    private wait;
    private next;
    /** What carried the first session. */
    private best?;
    /** When WebTransport may be tried next. */
    private transport;
    private penalty;
    /** @param roams the game can log in again, so another daemon is of use to it. */
    constructor(given: string[], only: Carrier | undefined, roams: boolean, line: Seeker);
    /** The ways to try for the first connection, in order. */
    ways(): [string, Carrier][];
    /**
     * Makes a first connection. Each way is tried once, without waiting for those before it to fail. It removes the ways that have failed or
     * succeeded, and rejects if none is left. It returns nothing if it is abandoned.
     */
    race(ways: [string, Carrier][]): Promise<Link | undefined>;
    /** Dials until the line has a connection that answers. */
    run(): Promise<void>;
    /** Ends the search: the session is on this link. Returns the timer that moves it back to WebTransport, if it had to leave that. */
    found(link: Link): ReturnType<typeof setTimeout> | undefined;
    /** The daemon answers again, so the next search starts afresh. */
    reset(): void;
    /** Gives up all open attempts. A race ends with `winner`. */
    abandon(winner?: Link): void;
    /** Learns the addresses of the cluster, unless they are fresh. They have to be known before the session's daemon dies. */
    refresh(): void;
    /** The daemon at `from` says that the session is at another one. */
    moved(from: string, to: string): void;
    /** The daemon names its heirs. */
    inherit(to: string[]): void;
    /** The daemon is draining, and names where to continue. Empty: it names nothing, or keeps running after all. */
    drains(to: string): void;
    /** Prepares for a new session. It starts where the server said, or else at `here`, a daemon that has just answered and takes players. */
    restart(here?: string): void;
    /** Avoids WebTransport, each time for twice as long: one has opened and then carried nothing. */
    mute(): void;
    private where;
    private attempt;
    private dial;
}
export {};
