import { type Reading } from './gauge.js';
/** Samples are rare after three gaps in a row between rareFrom and rareTo. Their lag is rareLag intervals. */
export declare const rareFrom = 240;
/** The teleports of a position without such a member. */
export declare const unmarked = -1;
/** A position as the server has sent it. `at` is 0 if it is unknown. */
export interface Sample {
    at: number;
    teleports: number;
    /** The number of the last input, if the position is predicted. */
    input: number | undefined;
    value: any;
}
export type Between = (a: any, b: any, f: number) => any;
interface Point extends Sample {
    parent: string;
    /** Its parent has not arrived yet, so it is not drawn. Only orphans follow an orphan. */
    orphan: boolean;
    rare: boolean;
}
export declare class Track {
    readonly key: number;
    private parent;
    /** The object has left, and that was drawn. */
    left: boolean;
    ended: boolean;
    /** Ascending by time; the first is no orphan. Empty while there is only a flight. */
    private samples;
    private gaps;
    /** How much later than the others it is drawn; negative for the player's own projectile. */
    private lag;
    /** The local time at which the parent changed, or orphans began. */
    private changed;
    private flight?;
    /** @param parent the last that the server has named. */
    constructor(key: number, parent: string);
    get newest(): Point;
    /** It is a projectile whose object has not entered. */
    get unmatched(): boolean;
    /** The time between samples without losses and stops, or 0 if that is unknown. */
    get interval(): number;
    launch(c: Reading, path: (age: number) => any, used: () => boolean): void;
    begin(now: number, parent: string, s: Sample): void;
    add(c: Reading, now: number, s: Sample): void;
    /** Takes in the object's parent, which travels apart from its positions. */
    move(c: Reading, parent: string): void;
    /** Keeps only the newest position, because the server's clock was set back. */
    forgetTimes(): void;
    advance(c: Reading, now: number, elapsed: number): void;
    /** What to draw in the frame whose time is now. */
    at(now: number, between: Between): [parent: string, value: any];
    /** Follows the rule by which the server rewinds, except between rare samples. */
    private onPath;
    private noteGap;
    private get wantedLag();
    /** Gives the present parent to the newest sample and all orphans. */
    private adopt;
    private endWait;
    private flyAlone;
    /** Fades to the server's path, once that is known as far as the projectile has flown, or has ended. */
    private merge;
}
export {};
