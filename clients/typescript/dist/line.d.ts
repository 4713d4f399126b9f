import { Reader, Writer } from './codec.js';
import { ServerError } from './errors.js';
import { F } from './frames.js';
import { type Carrier } from './link.js';
import { Search } from './search.js';
import { Clock } from './time.js';
/** What the session does with its line. */
interface Ends {
    /** Says hello on a connection that has no session yet. */
    hello(): void;
    /** A frame came that is not about the line. */
    hear(kind: F, r: Reader, datagram?: boolean): void;
    /** The connection was lost, or does not answer; or all is well again. */
    connected(yes: boolean): void;
    /** The agent has ended the session, or does not know it any more. */
    ended(why: ServerError): void;
    /** What came cannot be read, or the first session does not begin. */
    fail(why: ServerError): void;
}
/** What a page needs to come back to its session. */
export interface Pass {
    id: string;
    token: string;
    /** How long the agent keeps a session without a connection. */
    linger: number;
    /** The time between two heartbeats. */
    beat: number;
    /** The daemon that has the session. */
    url: string;
}
export declare class Line {
    private ends;
    readonly clock: Clock;
    readonly search: Search;
    carrier: Carrier;
    /** The session is on this connection. */
    open: boolean;
    /** The agent has the session, or had it when the connection was lost. Until then frames wait: a hello comes first. */
    private begun;
    private link?;
    private pass;
    /** If the agent's stream begins again with the next connection: the fingerprint of the page's schema. */
    private anew;
    /** A session takes the place of one that has ended. */
    private again;
    private over;
    /** Something has come on this connection's stream. */
    private answered;
    /** Tells `start` whether the connection that it tries works. */
    private trial?;
    private out;
    private queued;
    private sent;
    private kept;
    private received;
    private rest;
    private heardAt;
    private beatAt;
    /** The ping that went with the last heartbeat, in microseconds; 0: none did. Its pong may put off the next one. */
    private beatPing;
    /** When the first frame was sent after which nothing has come on the stream; 0: there is none. */
    private owed;
    private doubtful;
    /** Doubles with each silent connection that is replaced, until a pong comes. */
    private slack;
    /** A ping has asked for a sign of life, and nothing has come since. */
    private probed;
    private doubting?;
    private leaving?;
    private timers;
    /** @param roams see Search. */
    constructor(addresses: string[], only: Carrier | undefined, roams: boolean, ends: Ends);
    /** Makes the first connection. One that opens and then carries nothing counts as failed: soon, if there is another way to try. */
    start(): Promise<void>;
    /** Comes back to the session of the page before. The agent compares the fingerprint `schema` with that of the session. */
    resume(pass: Pass, schema: string): void;
    /** Begins a new session in place of one that has ended. `refused`: the daemon takes no players now. */
    restart(refused: boolean): void;
    close(): void;
    /** What brings a page back after a reload; undefined if nothing does. */
    get returns(): Pass | undefined;
    /** For how many milliseconds the session can be resumed after its connection is lost. */
    get resumesWithin(): number;
    /** Whether there was a session. */
    get known(): boolean;
    /** Whether values can be sent that may be lost. */
    get datagrams(): boolean;
    /** Begins a frame; its members follow. */
    frame(kind: F, members: number): Writer;
    datagram(b: Uint8Array<ArrayBuffer>): void;
    /** Sends a hello, which comes before all other frames. */
    greet(w: Writer): void;
    /** Sends the frames that wait. `heartbeat` shares their packet, and is not kept. */
    private flush;
    /** Forgets the frames that the agent has not acknowledged. */
    private discard;
    private acknowledged;
    /** Sends a ping on the stream, and returns its time in microseconds. */
    private ping;
    /** Asks for the agent's time: some times at the start, then every five seconds, unless pings go with the heartbeats. */
    private tick;
    /** Shows that the client is alive, and what it has received. */
    private beat;
    /** Schedules the next heartbeat, so many milliseconds after the last one. */
    private beatAfter;
    private hear;
    private stream;
    private take;
    /** The session goes on, on the present connection. */
    private carry;
    private dial;
    /** Moves to another connection, and asks for the session there. */
    private use;
    private lost;
    /** Closes the connection. The session goes on. */
    private hangUp;
    /** The session has no connection any more. If it has the next one already, the game need not hear of it. */
    private drop;
    /** Gives the session up when the agent has done so. */
    private leave;
    /** Notes that something was sent which the agent answers. */
    private expect;
    private get needs();
}
export {};
