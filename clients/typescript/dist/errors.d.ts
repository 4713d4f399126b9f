/** An answer of the server that something did not work, or why the session ended. */
export declare class ServerError extends Error {
    readonly code: number;
    readonly reason: number;
    /**
     * @param code why a request failed; 0: the session has ended.
     * @param reason why the session ended; 0: the connection is lost.
     */
    constructor(text: string, code: number, reason?: number);
}
