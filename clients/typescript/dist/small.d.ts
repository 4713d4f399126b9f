import { Reader } from './codec.js';
import type { Entry } from './entry.js';
/** Decodes the Small frames of a session. */
export declare class SmallValues {
    private aliases;
    private hear;
    /** The last two bases of each object and field number, the newer one first. */
    private bases;
    /** The number of the last frame on the stream. */
    private last;
    private diffs;
    private sum;
    /** @param hear takes each value, as that of a Latest. */
    constructor(aliases: Map<number, Entry>, hear: (e: Entry, serial: number, field: number, value: Reader) => void);
    /** Drops all bases. */
    reset(): void;
    read(frame: number, records: Uint8Array, datagram: boolean): void;
    private resetDiffs;
    private readWhole;
    private readDifference;
    /** Returns a value with the differences added to its numbers. */
    private add;
}
