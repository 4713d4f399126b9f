/** The server's refusal of a request, or the reason why a session ended. */
export declare class ServerError extends Error {
    readonly code: number;
    readonly reason: number;
    name: string;
    /**
     * What to show to the player: the game's own words, the text of a kick, ban, mute or maintenance, or else a sentence
     * in English. `message` is for you, and may name a field or a session.
     */
    readonly forPlayer: string;
    /**
     * @param code why a request failed. 0: the session has ended. 18: the outcome is unknown, for example because the session ended before
     * the answer came.
     * @param reason why the session ended; 0: the connection is lost.
     */
    constructor(text: string, code: number, reason?: number);
    /** The request may have been carried out. Check that before you repeat a payment. */
    get unknown(): boolean;
    /** When the maintenance that has ended the session should be over. Undefined for other reasons, and if it is late. */
    get until(): Date | undefined;
}
/**
 * Whether a request that failed in a new session may succeed in a moment. After a restart or a failover, the agent is there before the
 * process that serves logins, and that is there before the objects of the world.
 */
export declare function notReady(error: unknown): boolean;
/** Whether the cluster is not ready. Overload and Rate do not count: the server works then, and has refused. */
export declare const outage: (error: any) => boolean;
/** Runs the game's code and logs its errors. That includes those of async functions, because an unhandled rejection ends Node.js. */
export declare function run(f: () => unknown): void;
