// Runs the conformance driver: in Node.js for the suite that OTPD_CONFORM names, and in a page for that in its query, as in
// ?suite=ws://127.0.0.1:7190/&carrier=webtransport.

import type { Carrier } from '@otpd/client'
import { play } from './driver.js'

declare const process: { argv: string[]; env: Record<string, string | undefined> }

/** How many scenarios Node.js plays at once. */
const parallel = 6

if (globalThis.document) {
  const query = new URLSearchParams(location.search)
  const carrier = query.get('carrier') as Carrier
  while (await play(query.get('suite')!, { carrier })) {
    if (carrier === 'websocket') continue
    location.reload() // Chromium delays the WebTransport handshakes of a page in which some have failed
    break
  }
} else {
  await Promise.all(Array.from({ length: parallel }, async () => {
    while (await play(process.env.OTPD_CONFORM!, { carrier: 'websocket', askSchema: process.argv.includes('--ask-schema') }));
  }))
}
