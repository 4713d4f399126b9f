/** Knows the server's time. Each answer to a ping bounds the difference of the clocks; all of them together decide. */
export declare class Clock {
    private low;
    private high;
    private at;
    /** How often a clock was seen to jump. */
    jumps: number;
    /** How long the latest ping took there and back, without the time at the server. Undefined before the first answer. */
    roundTrip?: number;
    /** Takes in: a ping left at t1 and was answered at t4 by the local clock, and came at t2 and left at t3 by the server's. */
    sample(t1: number, t2: number, t3: number, t4: number): void;
    /** The server's time at a local one; before the first sample the local clock's. */
    time(local: number): number;
}
/**
 * Gives the place of a moving object between the places that were told. Samples carry the server's time at which they were true. The
 * object is shown a little late, so that there nearly always is a sample on either side.
 */
export declare class Smoother<V> {
    private between;
    private delay;
    private samples;
    /** The only sample is from `set`. */
    private snapshot;
    /**
     * @param between the place at f, from 0 to 1, on the way from a to b; a little above 1 when the next sample is late.
     * @param delay how late the object is shown.
     */
    constructor(between: (a: V, b: V, f: number) => V, delay?: number);
    /** Puts the object to a place where it stands. */
    set(at: number, v: V): void;
    /** Takes in where the object was at a time. What comes late, twice or out of order changes nothing wrong. */
    add(at: number, v: V): void;
    /** Where the object is to be shown at a time of the server; undefined before the first sample. */
    at(now: number): V | undefined;
}
