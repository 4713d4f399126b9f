import type { Reader } from './codec.js';
import type { Entry, Place } from './entry.js';
export declare class Grids {
    private grounds;
    /** Takes in a Ground frame. */
    hear(r: Reader): void;
    clear(): void;
    /** Where an object goes whose position is v: undefined if it stays in its cell. */
    step(e: Entry, v?: {
        X: number;
        Y: number;
    }): Place | undefined;
}
