/** The codes Gone, Unknown and LinkLost. */
const uncertain = [17, 18, 24]
/** The reason Maintenance. */
const maintenance = 156
/** The name of each code, by its number. A newer server may have more. */
const codeNames = [
  'OK', 'NoObject', 'Exists', 'NoClass', 'NoField', 'Value', 'Constraint', 'Unset', 'Required', 'Cycle',
  'OtherPartition', 'Denied', 'Unique', 'Conflict', 'Epoch', 'Away', 'Timeout', 'Gone', 'Unknown', 'NotReady',
  'Schema', 'Overload', 'Handler', 'NoAI', 'LinkLost', 'Malformed', 'Active', 'NotDB', 'NoParent', 'Rate', 'Closed',
  'NoOwner', 'Place', 'ReadOnly', 'DiskFull', 'DBError', 'Full', 'Asleep',
]

const named = (code: number) => (codeNames[code] ? `${code} (${codeNames[code]})` : code)

/** The server's refusal of a request, or the reason why a session ended. */
export class ServerError extends Error {
  override name = 'ServerError'

  /**
   * @param code why a request failed. 0: the session has ended. 18: the outcome is unknown, for example because the session ended before
   * the answer came.
   * @param reason why the session ended; 0: the connection is lost.
   */
  constructor(text: string, readonly code: number, readonly reason = 0) {
    super(text || (uncertain.includes(code) ? `No answer came, so the outcome is unknown (code ${code}).`
      : code ? `The server refused the request with code ${named(code)}.`
      : reason ? `The server ended the session with reason ${reason}.` : 'The connection to the server is lost.'))
  }

  /** The request may have been carried out. Check that before you repeat a payment. */
  get unknown(): boolean {
    return uncertain.includes(this.code)
  }

  /** When the maintenance that has ended the session should be over. Undefined for other reasons, and if it is late. */
  get until(): Date | undefined {
    const end = /^down for maintenance until (\d{4}-\d\d-\d\d) (\d\d:\d\d) UTC/.exec(this.message)
    return end && this.reason === maintenance ? new Date(`${end[1]}T${end[2]}Z`) : undefined
  }
}

/**
 * Whether a request that failed in a new session may succeed in a moment. After a restart or a failover, the agent is there before the
 * process that serves logins, and that is there before the objects of the world.
 */
export function notReady(error: unknown): boolean {
  // Away, Timeout, Gone, Unknown, NotReady, Overload, NoAI, LinkLost, NoParent, Rate, Closed, ReadOnly, DiskFull, DBError
  return error instanceof ServerError && [15, 16, 17, 18, 19, 21, 23, 24, 28, 29, 30, 33, 34, 35].includes(error.code)
}

/** Whether the cluster is not ready. Overload and Rate do not count: the server works then, and has refused. */
export const outage = (error: any): boolean => notReady(error) && error.code !== 21 && error.code !== 29

const report = (error: unknown) => console.error('otpd: A handler failed:', error)

/** Runs the game's code and logs its errors. That includes those of async functions, because an unhandled rejection ends Node.js. */
export function run(f: () => unknown): void {
  try {
    const result = f()
    if (result instanceof Promise) result.catch(report)
  } catch (error) {
    report(error)
  }
}
