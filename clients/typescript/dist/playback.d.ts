import { type Reading } from './gauge.js';
import { Track, type Launch, type Sample } from './track.js';
export declare class Playback {
    now: number;
    delay: number;
    /** What is drawn, in the order of appearance. */
    tracks: Track[];
    private started;
    private local;
    private keys;
    private gauge;
    private queue;
    /** They have entered, and wait in the queue. */
    private coming;
    advance(c: Reading): void;
    /** Whether the game has stopped drawing. The caller then calls `advance`, which bounds the queue. */
    overdue(c: Reading): boolean;
    later(c: Reading, run: () => void, after?: number): void;
    /** Starts the track of an object, or continues the one that `launch` has returned for it. */
    enter(c: Reading, parent: string, s: Sample, launched?: Track): Track;
    add(c: Reading, t: Track, sample: Sample): void;
    /** Ends a track, once its last position has been drawn. */
    leave(c: Reading, t: Track): void;
    /** Draws a projectile before the server has made it. */
    launch(c: Reading, parent: string, launch: Launch): Track;
    private advanceTime;
    /** Makes everything due, because the server's clock was set back. */
    private forgetTimes;
    /** Estimates when the server has sent what arrives now. It errs on the early side. */
    private moment;
    /** Gives a sample without a credible time that of its arrival. */
    private dated;
}
