import type { Classes } from './classes.js';
import { Reader } from './codec.js';
import { type Entry, type Place } from './entry.js';
import { F } from './frames.js';
import type { Listeners } from './handlers.js';
import type { Field, Thing } from './schema.js';
import { SmallValues } from './small.js';
import { type Store } from './stores.js';
export declare class View {
    private classes;
    private listeners;
    readonly objects: Map<string, Entry>;
    readonly aliases: Map<number, Entry>;
    readonly small: SmallValues;
    private entries;
    /** The objects that have entered, by their class and each class that it inherits from. */
    private members;
    /** Who waits for another object of this client's own. */
    private changes;
    constructor(classes: Classes, listeners: Listeners);
    /** Brings the objects up to date with the schemas, and returns the UberDOGs that the server has. */
    adopt(): Thing[];
    all(type: string): any[];
    watch(what: string | Thing): Store<any>;
    /** Returns a copy of an object that stands for it in requests. */
    copy(o: Thing): Thing;
    private ofClass;
    private index;
    /** Resolves when the client owns another object, or has lost all. */
    changed(): Promise<void>;
    /** All objects leave. */
    clear(): void;
    of(o: Thing): Entry;
    /** Takes in a frame about objects. */
    hear(kind: F, r: Reader): void;
    private latest;
    /** Takes away the reasons to keep an object that are false here. It leaves with the last one. */
    private keep;
    private entry;
    /** Gives fields without a value their default, unless they are hidden from this client. */
    private defaults;
    /** Forgets the values that only the owner sees. Nobody has set them, so no handler runs. */
    private disown;
    private name;
    /** An object comes into view, or into this client's hands, or is told once more. */
    private enter;
    /**
     * Takes in the present values, except where a datagram has brought a newer one. A field that is left out has no value, if the frame
     * would have had it. `owner`: it is an EnterOwner.
     */
    private replace;
    private wake;
    private leave;
    moved(e: Entry, at: Place): void;
    /** Somebody else set a value, or sent an event. */
    private heard;
    show(e: Entry, f: Field, v: any, always: boolean): void;
}
