/**
 * Gives the place of a moving object between the places that were told. Samples carry the server's time at which they were true. The
 * object is shown a little late, so that there nearly always is a sample on either side.
 *
 * An adaptive one follows the rate at which samples come, down to one a second. If they are further apart than 150 ms and
 * than three quarters of the delay, as those of a distant object may be, it shows the object later: see `lag`.
 */
export declare class Smoother<V> {
    private between;
    private delay;
    /** Follows the rate of the samples, and glides to a corrected place. */
    readonly adaptive: boolean;
    /**
     * For how long the object goes on as before when no sample comes; below 0: it stands. With 0, the default, it stands,
     * too, but goes on for the delay if its recent samples were rare or late.
     */
    ahead: number;
    private samples;
    /** The only sample is from `set`. */
    private snapshot;
    /** The average gap between two samples. */
    private interval;
    /** The lag that this interval needs. Samples are rare if it is above 0. */
    private targetLag;
    private currentLag;
    /** The argument of the last `at`. */
    private drawn;
    /** The object had come to a halt when the newest sample came. */
    private stalled;
    /** Rises with each sample that is rare or late, and falls with each other one. */
    private sparse;
    /** Hides a correction: fades from the line that the object was on to the true path. */
    private glide;
    /**
     * @param between the place at f, from 0 to 1, on the way from a to b; a little above 1 when the next sample is late.
     * @param delay how late the object is shown.
     */
    constructor(between: (a: V, b: V, f: number) => V, delay?: number, { adaptive, ahead }?: {
        adaptive?: boolean | undefined;
        ahead?: number | undefined;
    });
    /** How much later than the delay the object is shown, because its samples are rare. */
    get lag(): number;
    /** Puts the object to a place where it stands. */
    set(at: number, v: V): void;
    /** Takes in where the object was at a time. What comes late, twice or out of order changes nothing wrong. */
    add(at: number, v: V): void;
    /** Where the object is to be shown at a time of the server; undefined before the first sample. */
    at(now: number): V | undefined;
    /** The place at t by the samples alone. */
    private onPath;
    /** The place at t on the line through the first two samples. */
    private onLine;
    private get rareInterval();
    /** How many milliseconds of its way the object may go past its newest sample. */
    private get reach();
    /** For how long the object moves on after its newest sample. The rarer its samples are, the earlier it slows down, for the same distance. */
    private get coast();
    /** How far beyond its newest sample the object is shown, when that sample is `late` old. */
    private beyond;
    /** Whether a gap between two samples is so long that the object has stood still. */
    private isPause;
    /** Notes whether a sample that is about to become the newest is rare or late. */
    private countSparse;
    /** Adapts to a sample that is about to become the newest. */
    private follow;
    /** Starts a glide from where the object was shown last. */
    private startGlide;
}
