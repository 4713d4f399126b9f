import type { Game } from './schema.js';
import type { Session } from './world.js';
/** An object as one frame shows it. */
export interface Drawn<O, V> {
    /** It stays the same for as long as the object is drawn, and is never used again. Keep sprites by it. */
    key: number;
    /**
     * It has the newest fields, and may have left already. A launched projectile has none until it is known which of the
     * server's objects that is.
     */
    object: O | undefined;
    /** The id of the object to which the position is relative. */
    parent: string;
    /** Its floats are interpolated. Its other members are those of the earlier sample. */
    position: V;
}
/** Returns the timeline of a world. The first call starts it, and it lasts through all sessions. */
export declare function timelineOf<G extends Game>(world: Session<G>): Timeline<G>;
/**
 * Follows all objects that have a position, and chooses its delay to fit the link. In each frame:
 *
 *     timeline.advance()
 *     for (const { object, position } of timeline.draw('Runner', 'Body')) drawRunner(object, position)
 */
export declare class Timeline<G extends Game = Game> {
    private world;
    private play;
    /** By their tracks, and by their objects. */
    private actors;
    /** The server time that the frame shows. It goes back only if the server's clock does, by over a second. */
    get now(): number;
    /** How many milliseconds the frame is behind the server's clock. */
    get delay(): number;
    /** Starts a frame: moves `now` on, and runs the functions of `later` that are due. */
    advance(): void;
    /**
     * Call it in the handler of an entry, a leave, an event or a changed field. It runs `fn` in the `advance` that draws
     * that moment. Functions run in the order in which they were given. In a hidden tab, the timeline advances by itself
     * when more arrives and a function has waited for two seconds.
     */
    later(fn: () => void): void;
    /**
     * The objects of a class, and of its subclasses, that the frame shows. `field` is the one with the keyword position.
     * An object that this client predicts or moves itself is at its present position.
     */
    draw<K extends string & keyof G['classes'], F extends string & keyof G['classes'][K]>(type: K, field: F): Drawn<G['classes'][K], NonNullable<G['classes'][K][F]>>[];
    private place;
    private clock;
    /** Keeps the queue short while the game draws nothing. */
    private catchUp;
    private hear;
    private start;
    private update;
}
