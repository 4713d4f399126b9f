import type { Reader } from './codec.js';
import type { Entry, Place } from './entry.js';
interface Position {
    X: number;
    Y: number;
}
export declare class Grids {
    private grounds;
    /** Takes in a Ground frame. */
    hear(r: Reader): void;
    clear(): void;
    /** Where an object goes whose position becomes v: undefined if it stays in its cell. */
    step(e: Entry, v?: Position, was?: Position): Place | undefined;
}
export {};
