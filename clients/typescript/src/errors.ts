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

/** What a player is told about each reason, as in wire/codes.go. */
const sentences: Record<number, string> = {
  1: 'The server is full. Please try again later.',
  100: 'You are playing in another window, or on another device.',
  106: 'The game has run into an error. Please start it again.',
  107: 'The game has run into an error. Please start it again.',
  108: 'The game has run into an error. Please start it again.',
  109: 'The game has run into an error. Please start it again.',
  113: 'Please sign in again.',
  115: 'The game has run into an error. Please start it again.',
  117: 'The game has run into an error. Please start it again.',
  118: 'The game has run into an error. Please start it again.',
  119: 'The game has run into an error. Please start it again.',
  124: 'The game has been updated. Please load the new version.',
  125: 'The game has been updated. Please load the new version.',
  126: 'The server is still starting. Please try again in a moment.',
  127: 'The game has run into an error. Please start it again.',
  128: 'The connection to the server was interrupted.',
  153: 'Your session was interrupted.',
  154: 'You were removed from the game.',
  155: 'The server is shutting down. Please try again in a moment.',
  156: 'The game is down for maintenance.',
  345: 'The connection to the server was interrupted.',
  346: 'Your connection is too slow for the game at the moment.',
  347: 'You have sent too much at once. Please try again in a moment.',
  348: 'The server has run into an error. Please try again later.',
  349: 'The game cannot be played from this website.',
}

const sentence = (reason: number) =>
  reason ? sentences[reason] ?? `The server has ended your session (reason ${reason}).` : 'The connection to the server is lost.'

/** Whether the game or an operator has written the text of an error for the player. */
function isForPlayer(text: string, code: number, reason: number): boolean {
  if (code === 0) return reason === 154 || reason === maintenance || (reason >= 500 && reason <= 999) // Kicked
  return code === 22 || (code === 11 && /^(you are muted|this account is banned)/.test(text)) // Handler, Denied
}

function explain(error: ServerError): string {
  if (error.code === 0) return sentence(error.reason)
  if (error.unknown) return 'The connection was interrupted, so that may not have worked.'
  if (error.code === 29) return 'That was too fast. Please try again in a moment.'
  if (notReady(error)) return 'The server cannot do that right now. Please try again in a moment.'
  return 'That is not possible right now.'
}

/** The server's refusal of a request, or the reason why a session ended. */
export class ServerError extends Error {
  override name = 'ServerError'

  /**
   * What to show to the player: the game's own words, the text of a kick, ban, mute or maintenance, or else a sentence
   * in English. `message` is for you, and may name a field or a session.
   */
  readonly forPlayer: string

  /**
   * @param code why a request failed. 0: the session has ended. 18: the outcome is unknown, for example because the session ended before
   * the answer came.
   * @param reason why the session ended; 0: the connection is lost.
   */
  constructor(text: string, readonly code: number, readonly reason = 0) {
    super(text || (uncertain.includes(code) ? `No answer came, so the outcome is unknown (code ${code}).`
      : code ? `The server refused the request with code ${named(code)}.`
      : sentence(reason)))
    this.forPlayer = text && isForPlayer(text, code, reason) ? text : explain(this)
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
