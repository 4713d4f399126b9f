import type { Place } from './entry.js';
import type { Grids } from './grid.js';
import type { Latest } from './latest.js';
import type { Line } from './line.js';
import type { Requests } from './requests.js';
import type { Thing } from './schema.js';
import type { View } from './view.js';
export declare class Writes {
    private line;
    private requests;
    private view;
    private grids;
    private latest;
    constructor(line: Line, requests: Requests, view: View, grids: Grids, latest: Latest);
    /** Sends values, events included, and a move if there is one. */
    put(o: Thing, values: object, to?: Place): Promise<void>;
}
