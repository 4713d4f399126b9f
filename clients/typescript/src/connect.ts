import { address, fetchJSON, shuffled, split } from './address.js'
import { ServerError } from './errors.js'
import { refusals } from './life.js'
import { abortable, sleep } from './requests.js'
import type { Game, Schema } from './schema.js'
import { Session, type World, type Options } from './world.js'

/** A server that takes no players is asked again after 50 ms, then after twice as long each time, up to this many milliseconds. */
const longestWait = 3000

/**
 * Connects to a server and runs `options.login`. It rejects with a ServerError if the server refuses the client, with the error of the login,
 * with the reason of `options.signal`, or with an Error if no server answers.
 *
 * @param url `https://play.example.com:7198`, `wss://example.com/game/`, `host:port`, or a path on the page's own host. Several daemons of
 * one world are a list, or one string with commas.
 * @param schema what `otpd schema ts` generates. Without it the server is asked, and nothing has types.
 */
export async function connect<G extends Game = Game>(url: string | readonly string[], schema?: Schema<G> | null, options: Options<G> = {}): Promise<World<G>> {
  if (schema && !schema.classes) throw new TypeError('The second argument of connect must be a schema or null. The options are the third.')
  const named = split(url)
  if (!options.carrier && named.every(s => /^wss?:\/\//i.test(s))) options = { ...options, carrier: 'websocket' }
  const given = named.map(address)
  const { signal } = options
  let session: Session<G> | undefined
  for (let wait = 50; ; wait *= 2) {
    const addresses = [...(session?.successor ? [session.successor] : []), ...shuffled(given)]
    try {
      const classes = schema ?? await abortable(signal, fetchSchema(addresses))
      signal?.throwIfAborted()
      session = new Session<G>(addresses, classes, options, !schema)
      await session.start()
      signal?.throwIfAborted()
      return session as unknown as World<G>
    } catch (error) {
      signal?.throwIfAborted()
      if (!(error instanceof ServerError && refusals.includes(error.reason)) || wait > longestWait) throw error
    }
    await abortable(signal, sleep(wait))
  }
}

/** Fetches the schema from the first server that has one. */
async function fetchSchema([first, ...others]: string[]): Promise<any> {
  try {
    return await fetchJSON(first!, 'schema.json')
  } catch (error) {
    if (others.length) return fetchSchema(others)
    throw (error as { status: number }).status === 503 ? new ServerError(`The server at ${first} has no schema yet.`, 0, 126) : error
  }
}
