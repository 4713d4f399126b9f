import type { Line } from './line.js';
import type { Requests } from './requests.js';
import type { Thing } from './schema.js';
import type { View } from './view.js';
/** A wish to see the objects in some zones. */
export interface Interest {
    /** Changes what is seen; what is in both stays in view. */
    alter(parent: string, ...zones: number[]): Promise<void>;
    close(): Promise<void>;
}
export declare class Interests {
    private line;
    private requests;
    private view;
    /** How many sessions there were before this one. */
    session: number;
    private handle;
    /** What asks for each interest, and in which session it was opened. Nothing is asked if it cannot be opened any more. */
    private interests;
    constructor(line: Line, requests: Requests, view: View);
    open(parent: string, zones: number[]): Promise<Interest>;
    follow(o: Thing, outer: number): Promise<Interest>;
    /** Opens again what the session before had open. */
    reopen(): void;
    private zones;
    private interest;
}
