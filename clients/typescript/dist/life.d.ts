import type { Classes } from './classes.js';
import { ServerError } from './errors.js';
import type { Gate, Run } from './gate.js';
import type { Grids } from './grid.js';
import type { Interests } from './interests.js';
import type { Latest } from './latest.js';
import type { Line } from './line.js';
import type { OptionsFor } from './options.js';
import { type Requests } from './requests.js';
import type { View } from './view.js';
/** Reasons for which a daemon takes no players at the moment: Full, NotReady and Shutdown. */
export declare const refusals: number[];
/** What the life of a session is made of. */
export interface Parts {
    line: Line;
    gate: Gate;
    requests: Requests;
    classes: Classes;
    view: View;
    grids: Grids;
    interests: Interests;
    latest: Latest;
}
export declare class Life {
    private given;
    private options;
    private parts;
    private login;
    /** The account that is logged in, or ''. */
    account: string;
    readonly closed: Promise<ServerError>;
    /** Are called when the client is connected again, and may have missed events. */
    readonly whenBack: Set<() => void>;
    /** How many sessions have ended. */
    private session;
    private online;
    private loggedIn;
    /** The saved session, until it is restored. */
    private resuming?;
    /** The id of the session that this page has saved. */
    private left?;
    /** Removes the listeners of the page and of the game's signal. */
    private listening;
    private end;
    private ready;
    private refuse;
    /** @param login calls the game's function. `first`: the game does not have the world yet. */
    constructor(given: string[], options: OptionsFor<any>, parts: Parts, login: (run: Run, first: boolean) => unknown);
    /** Connects and logs in, or resumes the session that the page before has saved. */
    start(): Promise<void>;
    /** Ends the session for good. */
    close(why?: ServerError): void;
    /** The server has ended the session. If the game can log in again, another one takes its place. */
    ended(why: ServerError): void;
    connected(yes: boolean): void;
    /** The server tells the state of the session. */
    state(state: number, account: string): void;
    /** A session has started: logs the player in, and opens the interests of the session before. */
    welcomed(): Promise<void>;
    /** Lets other requests pass if the login seems to wait for one of them: it may have made it through the game's own variable. */
    private watchLogin;
    private connect;
    /** Brings a resumed session to where the login had left it. */
    private restore;
    /** The page is left, or put into the back-forward cache. */
    private hide;
    /** The page is back from the back-forward cache. Its saved session must not stay behind for a copy of the tab. */
    private show;
    /** All that waits for an answer fails, and all objects leave. */
    private lose;
}
