import { type Reader } from './codec.js';
import { type Entry, type Sent } from './entry.js';
import type { ServerError } from './errors.js';
import { type Encoded } from './fields.js';
import type { Line } from './line.js';
import type { View } from './view.js';
export declare class Latest {
    private line;
    private view;
    /** Counters of latest values, by object, for when it comes back. */
    private counters;
    private repeating;
    constructor(line: Line, view: View);
    set(e: Entry, list: Encoded[]): void;
    private latest;
    stream(e: Entry, x: Sent): void;
    /** Repeats on the stream what has no acknowledgement, because the session is about to end. */
    flush(): void;
    /** Repeats the values that a dead daemon has not acknowledged. */
    failOver(): void;
    /** Sends again on the stream what may have been lost. */
    private repeat;
    done(e: Entry, serial: number, now: number): void;
    /** Takes back a value that the server refused. */
    refused(e: Entry, serial: number, error: ServerError, r: Reader): void;
}
