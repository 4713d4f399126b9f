import type { Game, Thing } from './schema.js';
import type { Session } from './world.js';
export { timelineOf, type Drawn, type Timeline } from './timeline.js';
/** An input without the member that a timeline fills in. */
type Unseen<T> = T extends {
    Seen: Date;
} ? Omit<T, 'Seen'> : never;
/** The type of one input of an object. */
export type InputOf<O> = {
    [K in keyof O]-?: NonNullable<O[K]> extends {
        First: number;
        Inputs: ReadonlyArray<infer T>;
    } ? T : never;
}[keyof O];
/** The names of the fields that can be predicted. */
type Predictable<O> = {
    [K in keyof O & string]-?: NonNullable<O[K]> extends {
        Input: number;
    } ? K : never;
}[keyof O & string];
export interface PredictOptions<V> {
    /**
     * The value at f, from 0 to 1, on the way from a to b, as for a Smoother. Without it `shown` is `value`,
     * unless the field is a position and the world has a timeline.
     */
    between?(a: V, b: V, f: number): V;
    /** How many milliseconds `shown` takes to follow a correction. The default is 100. A teleport takes none. */
    ease?: number;
    /** A value of the server has changed the prediction. The member Input and Dates are not compared, because only the server sets them. */
    corrected?(from: V, to: V): void;
    /**
     * How many packets with inputs are sent per second. With half of the field's rate, two inputs share a packet, which saves the server
     * CPU time. `due` sends a packet that does not fill up. No input waits for more than 200 ms. By default each input is sent at once.
     */
    sendRate?: number;
}
/**
 * Returns a predictor for the predicted field of an object that this client owns. `step` returns the value after one input, as the server
 * computes it; members that it leaves out stay. It runs several times for each input, so it must have no other effect. Make one predictor
 * for an object, and a new one for the new object after a new session.
 */
export declare function predict<G extends Game, O extends Thing, K extends Predictable<O>>(world: Session<G>, o: O, field: K, step: (value: NonNullable<O[K]>, input: InputOf<O>) => Partial<NonNullable<O[K]>>, options?: PredictOptions<NonNullable<O[K]>>): Predictor<NonNullable<O[K]>, InputOf<O>>;
/**
 * Sends inputs and applies them at once. When the server's value arrives, it applies the later inputs to that again. The object's own
 * field always has the server's value. In each frame:
 *
 *     for (let n = p.due(); n > 0; n--) p.input(stick())
 *     draw(p.shown)
 */
export declare class Predictor<V, T> {
    private world;
    private o;
    private step;
    private options;
    private stick;
    private body;
    /** The server's value as of the last `reconcile`. */
    private truth;
    /** The predicted value before the last input, if that is unconfirmed, and after it. */
    private ends;
    /** The number of the last input, and the inputs up to it that `truth` does not include. */
    private last;
    private unused;
    /** Steps that are due as of `at`. The fraction is how far `shown` is into the last one. */
    private credit;
    private at;
    /** When inputs were last sent, or when the first one came that is not sent yet. */
    private sent;
    /** How many of `unused` wait for the rest of their packet. */
    private unsent;
    /** `ends` as they would be without the corrections that are being eased, and when the last of these came. */
    private wrong;
    private correctedAt;
    private warned;
    /** The timeline's `between`. */
    private usual?;
    /**
     * How many inputs the rate allows now. Call it in each frame. A game need not use them: while nothing is pressed and nothing moves, it can
     * send no input, and then the next one is due at once. It is 0 while the inputs of a second are unconfirmed, and when the object has left
     * or is not owned.
     */
    due(): number;
    /**
     * Sends an input and applies it. It throws, and changes nothing, if the input is outside of its limits, if the object has left or is not
     * owned, or if the inputs of a whole second are unconfirmed.
     *
     * If the input's type has a member Seen and you leave it out, it is the time that the timeline draws.
     */
    input(given: T | Unseen<T>): void;
    /**
     * Shows the projectile of the last input at once: the timeline draws it among the objects of that class. `flight`
     * returns its position at an age in milliseconds, below the parent of the predicted object. It becomes the server's
     * object whose field Origin names that input, or disappears if the server makes none. For a fan, call it once for each.
     *
     * If the class has a field Rewind, the server is taken to test its hits that far in the past, and the projectile
     * follows `flight` to its end. Otherwise it slows down until it is drawn as late as everything else.
     */
    launch(type: string, flight: (age: number) => {
        X: number;
        Y: number;
    }): void;
    /** The predicted value: the server's, after all inputs that the server has not used yet. */
    get value(): V;
    /** The value to draw. It moves evenly between steps, and follows corrections within `ease`. */
    get shown(): V;
    private get between();
    private get timeline();
    private withSeen;
    private get room();
    /** How many new inputs a packet has. */
    private get packetSize();
    /** The number of steps between the last `due` and now. */
    private stepsUntil;
    /** The share of the rate at which steps are due. It is below 1 while inputs are queued in the server. */
    private pace;
    private send;
    /** Adds an input that leaves with a later one. */
    private keep;
    /** Makes one step, rounded as the server rounds it. A result that the field cannot hold is dropped, as it is there. */
    private apply;
    /** How much of the last correction is shown, from 0 to 1. */
    private eased;
    /** The two ends of the last step as they are shown. */
    private blend;
    /** Takes in the server's newest value, and returns the time. */
    private reconcile;
}
