import { ServerError } from './errors.js';
import type { Gate } from './gate.js';
import type { Line } from './line.js';
import { type Requests } from './requests.js';
import type { Thing } from './schema.js';
import type { View } from './view.js';
/** A wish to see the objects in some zones. */
export interface Interest {
    /** Changes what is seen; what is in both stays in view. */
    alter(parent: string, ...zones: number[]): Promise<void>;
    close(): Promise<void>;
    /** Resolves with the error if the library cannot reopen it: code 11 if it is no longer allowed. The interest is closed then. */
    readonly dropped: Promise<ServerError>;
}
/** What an interest asks for: zones below the object `id`, or what is around it. */
export type Wish = {
    id: string;
    zones: number[];
} | {
    id: string;
    outer: number;
};
export declare class Interests {
    private line;
    private requests;
    private view;
    private gate;
    /** How many sessions there were before this one. */
    session: number;
    private handle;
    private all;
    constructor(line: Line, requests: Requests, view: View, gate: Gate);
    /** @param who see Gate.pass. */
    open(who: object, parent: string, zones: number[]): Promise<Interest>;
    follow(who: object, o: Thing, outer: number): Promise<Interest>;
    /** Opens again what the session before had open. */
    reopen(): void;
    /** The server has closed an interest. One that the login has opened is asked for again: a shard restarts without ending the session. */
    closed(handle: number): Promise<void>;
    /** Asking for an interest after a logout would end the session. */
    loggedOut(): void;
    /** The interests that the login has opened. A resumed session needs them, and its page does not run the login. */
    ofLogin(): [string, Wish][];
    /** Opens what ofLogin has returned in the page before. */
    restore(saved: [string, Wish][]): Promise<unknown>;
    private keep;
    private add;
    private ask;
    /** Asks for an interest that the server no longer has, and drops it if the server does not agree. */
    private again;
}
