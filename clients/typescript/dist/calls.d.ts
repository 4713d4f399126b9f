import { type Reader } from './codec.js';
import type { Entry } from './entry.js';
import type { Listeners } from './handlers.js';
import type { Line } from './line.js';
import type { CallOptions } from './options.js';
import { type Requests } from './requests.js';
import type { View } from './view.js';
/** How long a call may take, unless its tag or its caller says otherwise. */
export declare const callTimeout = 10000;
export declare class Calls {
    private line;
    private requests;
    private view;
    private listeners;
    constructor(line: Line, requests: Requests, view: View, listeners: Listeners);
    call(e: Entry, name: string, arg: any, { signal, timeout }?: CallOptions): Promise<any>;
    /** Answers what the server asks this client as an owner. */
    called(r: Reader): Promise<void>;
}
