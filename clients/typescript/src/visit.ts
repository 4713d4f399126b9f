// The answer to an invitation: a short connection which shows that the client reaches another daemon.

import { beside } from './address.js'
import { Writer } from './codec.js'
import { F } from './frames.js'
import { dial, type Link } from './link.js'

/** How long a visit may take, in milliseconds. */
const visitTime = 10000

/** Visits the daemon that the one on `from` has named. If that fails, the session stays where it is. */
export async function visit(from: Link, to: string, ticket: Uint8Array): Promise<void> {
  const frame = new Writer().array(2).int(F.Visit).bytes(ticket).take()
  const late = AbortSignal.timeout(visitTime)
  try {
    const link = await dial(beside(from.url, to), from.carrier, { stream() {}, datagram() {}, closed() {} }, late)
    link.send(frame)
    late.onabort = () => link.close() // unless the daemon has closed it
  } catch {
    // The daemon is out of reach.
  }
}
