/** A reading of the client's clocks. `local` never jumps, and `server` is an estimate that may be corrected. */
export interface Reading {
    local: number;
    server: number;
    roundTrip: number;
}
/** While nothing moves, it keeps its result. */
export declare class Gauge {
    /** The current period: the ages of its samples, and their longest interval. */
    private began;
    private arrivals;
    private interval;
    /** One number for each past period, oldest first, and what counts of them. */
    private ages;
    private reserves;
    private usualAge?;
    private usualReserve;
    add(c: Reading, age: number, interval: number): void;
    /** How old a slow sample is when it arrives. */
    age(c: Reading): number;
    delay(c: Reading): number;
    private endPeriod;
}
export declare function clamp(n: number, min: number, max: number): number;
