import { ServerError } from './errors.js';
import { type Interest } from './interests.js';
import type { Carrier } from './link.js';
import type { CallOptions, OptionsFor } from './options.js';
import type { Allowed, Game, Handlers, Own, Thing, Values } from './schema.js';
import type { Store } from './stores.js';
import type { Clock } from './time.js';
/** A session with the game's UberDOGs by their names, as in `world.Auth.Login(...)`. */
export type World<G extends Game = Game> = Session<G> & G['uberdogs'];
/** The options of `connect`. */
export interface Options<G extends Game = Game> extends OptionsFor<World<G>> {
}
/** A session with its view of the world. */
export declare class Session<G extends Game = Game> {
    private options;
    /** Resolves with the reason when the world is closed for good: no other session follows. */
    readonly closed: Promise<ServerError>;
    private line;
    private life;
    private classes;
    private view;
    private interests;
    private latest;
    private writes;
    private calls;
    private requests;
    private listeners;
    private grids;
    private gate;
    private uberdogs;
    /** The error for requests that were made before the last incompatible change of the schema. */
    private outdated?;
    /** The account that is logged in, or ''. */
    get account(): string;
    /** How it is connected. */
    get carrier(): Carrier;
    /** The round-trip time (ping) to the server in milliseconds, measured every five seconds. Undefined until the first answer has come. */
    get roundTrip(): number | undefined;
    get clock(): Clock;
    /** The server's time in milliseconds since 1970. */
    now(): number;
    /**
     * Says what to do when something happens to objects of a class, or of one that inherits from it. Those that are here enter now. Returns
     * a function that removes the handlers again.
     */
    on<K extends string & (keyof G['classes'] | keyof G['uberdogs'])>(type: K, handlers: Handlers<(G['classes'] & G['uberdogs'])[K]>): () => void;
    /** All objects of a class that are here. */
    all<K extends string & keyof G['classes']>(type: K): G['classes'][K][];
    /**
     * Returns a store for React's useSyncExternalStore; the same one each time. That of an object gives frozen copies of it, which requests
     * accept in its place. That of a class gives the list of `all`, and changes only when an object enters or leaves.
     */
    watch<O extends Thing>(o: O): Store<Readonly<O>>;
    watch<K extends string & keyof G['classes']>(type: K): Store<readonly G['classes'][K][]>;
    /** The object with that id, if it is here. */
    find(id: string): any;
    /** Waits for an object of this client's own: its avatar. */
    own<K extends string & keyof G['classes']>(type: K, { signal }?: CallOptions): Promise<Own<G['classes'][K]>>;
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
    /** Ends the session, and starts no other. All objects leave, and what waits for an answer fails, though the server still handles it. */
    close(): void;
    /** Calls the game's login. After the first session the game has the world, too, so the login gets a stand-in: see Gate. */
    private login;
    /** Sends an event or makes a call. */
    private invoke;
    /** @param who see Gate.pass. */
    private put;
    /** Guards a request that may wait for a login. After an incompatible change its field may mean something else, so it fails. */
    private inThisSchema;
    private hello;
    /** Takes in the server's schema. Returns false if the session has ended because of it. */
    private adopt;
    private hear;
}
