import { type Reading } from './gauge.js';
/**
 * Samples are rare if the server tells an interval. One that tells none leaves it to the client, which takes three gaps
 * in a row between rareFrom and rareTo for that. Their lag is rareLag intervals.
 */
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
    /** How long the step to it has taken, if it is rare; else 0. */
    rare: number;
}
/** The predicted path of the player's own projectile. */
export interface Launch {
    path(age: number): any;
    /** Whether the server has used its input. */
    used(): boolean;
    /** The server rewinds for it. It then stays as far ahead of the timeline as it was at its launch. */
    leads: boolean;
    /** It is the same for the projectiles that one object may turn out to be. */
    volley: string;
    /** The distance between two positions. */
    apart(a: any, b: any): number;
}
export declare class Track {
    key: number;
    private parent;
    /** The object has left, and that was drawn. */
    left: boolean;
    ended: boolean;
    /** As the server tells it, if it does: 0 unless samples are rare. The caller keeps it current. */
    interval?: number;
    /** Ascending by time; the first is no orphan. Empty while there is only a flight. */
    private samples;
    private gaps;
    /** How much later than the others it is drawn; negative for the player's own projectile. */
    private lag;
    /** The local time at which the parent changed, or orphans began. */
    private changed;
    /** 1: a position has announced a parent that has not come; -1: a parent has come without one. */
    private ahead;
    private flight?;
    /** @param parent the last that the server has named. */
    constructor(key: number, parent: string);
    get newest(): Point;
    /** It is a projectile whose object has not entered. */
    get unmatched(): boolean;
    /** The time between samples without losses and stops, or 0 if that is unknown. */
    get measured(): number;
    /** Its object may still turn out to be another projectile of its volley. */
    get undecided(): boolean;
    /**
     * It is a flight without an object. One whose object has left undecided may be that of a sibling, which takes it at
     * its first step.
     */
    get fliesAlone(): boolean;
    launch(c: Reading, launch: Launch, others: Track[]): void;
    /**
     * Takes the flight of its volley that is nearest to its first step, and that flight's key. The objects of a volley
     * enter in any order, and usually at one point.
     */
    chooseFlight(now: number, step: Sample, others: Track[]): void;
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
    /** The time between samples if they are rare, and else 0. */
    private get rareInterval();
    /** How much of a gap the step after it has taken, or 0 unless samples are rare. */
    private rareStep;
    private get wantedLag();
    /** Has the server's path go on from where the projectile is drawn. */
    private joinFlight;
    /** Gives the present parent to the newest sample and all orphans. */
    private adopt;
    private endWait;
    private flyAlone;
    /** Fades to the server's path, once that is known as far as the projectile has flown, or has ended. */
    private merge;
}
export {};
