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
