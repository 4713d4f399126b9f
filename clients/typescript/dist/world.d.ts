import { ServerError } from './errors.js';
import { type Interest } from './interests.js';
import type { Link } from './link.js';
import type { Allowed, Game, Handlers, Own, Thing, Values } from './schema.js';
import type { Clock } from './time.js';
/** A session with the game's UberDOGs by their names, as in `world.Auth.Login(...)`. */
export type World<G extends Game = Game> = Session<G> & G['uberdogs'];
/** A session with its view of the world. */
export declare class Session<G extends Game = Game> {
    private options;
    /** The account that is logged in, or ''. */
    account: string;
    /** Resolves when the session has ended, with the reason. */
    readonly closed: Promise<ServerError>;
    private line;
    private online;
    /** How many sessions there were before this one. */
    private before;
    /** The page was reloaded, and does not know yet who it is. */
    private reloaded;
    private classes;
    private view;
    private interests;
    private latest;
    private writes;
    private calls;
    private requests;
    private listeners;
    private grids;
    private end;
    private ready;
    /**
     * Has the tab remember the session when the page goes, and gives what it remembers. A copy of the tab does not get it. Without a login
     * function the session ends with the page, which will log in again.
     */
    private keep;
    /** How it is connected. */
    get carrier(): Link['carrier'];
    get clock(): Clock;
    /** The server's time in milliseconds since 1970. */
    now(): number;
    /** Says what to do when something happens to objects of a class, or of one that inherits from it. Those that are here enter now. */
    on<K extends string & (keyof G['classes'] | keyof G['uberdogs'])>(type: K, handlers: Handlers<(G['classes'] & G['uberdogs'])[K]>): void;
    /** All objects of a class that are here. */
    all<K extends string & keyof G['classes']>(type: K): G['classes'][K][];
    /** The object with that id, if it is here. */
    find(id: string): any;
    /** Waits for an object of this client's own: its avatar. */
    own<K extends string & keyof G['classes']>(type: K): Promise<Own<G['classes'][K]>>;
    /** Shows what is in some zones. Resolves when all that is there has entered. */
    open(parent: string, ...zones: number[]): Promise<Interest>;
    /**
     * Shows what is around an object of this client's own, wherever it goes: on a grid the cells around it. With outer the same around so
     * many of the parents above: the street around a tavern.
     */
    follow(o: Thing, outer?: number): Promise<Interest>;
    /**
     * Sets fields of an object: all, or none. They have their new values at once, and the old ones again if the server refuses. An object
     * whose position has left its cell is moved to the next one.
     */
    set<O extends Thing>(o: O, values: Values<O>): Promise<void>;
    /** Moves an object to another zone, through a door say, and sets fields with that. */
    move<O extends Thing>(o: O, parent: string, zone: number, values?: Values<O>): Promise<void>;
    /** Says that the game has let this client set fields of an object that it otherwise may not. Returns it with a type that allows that. */
    allow<O extends Thing, K extends string>(o: O, ...names: K[]): Allowed<O, K>;
    /** Says goodbye. */
    close(): void;
    private hello;
    /** Takes in the server's schema. Returns false if the session has ended because of it. */
    private adopt;
    private hear;
    /** Begins a session: the player is logged in, and sees again what the session before has shown. */
    private begin;
    private connected;
    /** The server has ended the session. If the game can log in again, another one takes its place. */
    private ended;
    private fail;
    /** All that waits fails, and all objects leave. */
    private lose;
}
