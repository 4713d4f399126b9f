/** An answer of the server that something did not work, or why the session ended. */
export class ServerError extends Error {
  /**
   * @param code why a request failed; 0: the session has ended.
   * @param reason why the session ended; 0: the connection is lost.
   */
  constructor(text: string, readonly code: number, readonly reason = 0) {
    super(text || (code ? `refused with code ${code}` : `the session has ended: reason ${reason}`))
  }
}
