// The connection to an agent: one stream of bytes in each direction, and datagrams where the carrier has them.

import { fetchJSON } from './address.js'
import { unhex } from './codec.js'
import { datagramSender } from './datagrams.js'
import { abortable } from './requests.js'

export type Carrier = 'webtransport' | 'websocket'

export interface Link {
  /** The address that was dialed. */
  url: string
  carrier: Carrier
  /** Whole frames. */
  send(b: Uint8Array<ArrayBuffer>): void
  /** May be lost. Missing where there are none. */
  sendDatagram?(b: Uint8Array<ArrayBuffer>): void
  close(): void
}

/** What is heard of a link. */
export interface Ears {
  stream(b: Uint8Array): void
  datagram(b: Uint8Array): void
  /** Once. The reason is the agent's, 0 if it gave none. */
  closed(reason: number, text: string): void
}

/** What the server's /client.json says. */
interface Info {
  addr: string
  pin?: string
  /** Set if the daemon is behind a proxy. */
  url?: string
}

/** How long a first connection by WebTransport is waited for before WebSocket is tried. A firewall that drops UDP does not say so. */
export const patience = 3000

/** The carriers to try for an address, the best one first. */
export function carriers(url: string, only?: Carrier): Carrier[] {
  if (!('WebTransport' in globalThis)) return ['websocket']
  if (only) return [only]
  // WebKit, which is every browser on iOS, is reported to stall WebTransport sessions after 16 MiB (WebKit bug 319818).
  const agent = globalThis.navigator?.userAgent ?? ''
  const webKit = agent.includes('AppleWebKit') && !/Chrom(e|ium)\//.test(agent)
  // A path means a reverse proxy, which passes only WebSockets on.
  return webKit || new URL(url).pathname !== '/' ? ['websocket'] : ['webtransport', 'websocket']
}

/**
 * Connects to an agent. Over http:, which is for development, the server is asked first for its address and its certificate. The attempt
 * is given up when `signal` is aborted.
 */
export async function dial(url: string, carrier: Carrier, ears: Ears, signal: AbortSignal): Promise<Link> {
  const { protocol, host, hostname, pathname } = new URL(url)
  const plain = protocol === 'http:'
  const info: Info = plain && pathname === '/' ? await fetchJSON(url, 'client.json', signal) : { addr: host }
  if (info.url || info.addr === hostname) info.addr = host // a proxy, which may have removed the port
  return carrier === 'webtransport' ? webTransport(url, info, ears, signal) : webSocket(url, `${plain ? 'ws' : 'wss'}://${info.addr}${pathname}`, ears, signal)
}

async function webTransport(url: string, info: Info, ears: Ears, signal: AbortSignal): Promise<Link> {
  const pinned = info.pin && { serverCertificateHashes: [{ algorithm: 'sha-256', value: unhex(info.pin) }] }
  const session = new WebTransport(`https://${info.addr}/`, pinned || {})
  session.closed.catch(() => {}) // told by ready, or below
  const stream = await abortable(signal, session.ready.then(() => session.createBidirectionalStream())).catch(cause => {
    session.close()
    throw new Error(`The server at ${url} does not answer by WebTransport.`, { cause })
  })
  const out = stream.writable.getWriter()
  const { datagrams } = session
  const sendDatagram = datagramSender(datagrams)
  let open = true
  const closed = (reason: number, text: string) => {
    if (open) ears.closed(reason, text)
    open = false
  }
  const listen = async (from: ReadableStream<Uint8Array>, hear: (b: Uint8Array) => void) => {
    const reader = from.getReader()
    for (let r; !(r = await reader.read()).done;) hear(r.value)
  }
  const over = () => session.closed.then(i => closed(i.closeCode ?? 0, i.reason ?? ''), () => closed(0, ''))
  listen(stream.readable, b => ears.stream(b)).then(over, over)
  listen(datagrams.readable, b => ears.datagram(b)).catch(() => {}) // the stream tells
  return {
    url,
    carrier: 'webtransport',
    send: b => void out.write(b).catch(() => {}),
    sendDatagram,
    // Closing the session discards what the agent has not read yet. So the stream ends first, and the agent closes when it has read all.
    close() {
      out.close().catch(() => {})
      setTimeout(() => open && session.close(), patience)
    },
  }
}

/** Close codes of WebSockets from here on are reasons of an eject. */
const closeCode = 4000

function webSocket(url: string, at: string, ears: Ears, signal: AbortSignal): Promise<Link> {
  return new Promise((resolve, reject) => {
    if (!globalThis.WebSocket) throw new Error('This runtime has no WebSocket. Use a browser, or Node.js 26.')
    const socket = new WebSocket(at)
    socket.binaryType = 'arraybuffer'
    socket.onmessage = m => ears.stream(new Uint8Array(m.data))
    const fail = () => {
      signal.onabort = socket.onerror = null
      socket.close()
      reject(new Error(`The server at ${at} does not answer.`))
    }
    signal.onabort = socket.onerror = fail
    socket.onopen = () => {
      signal.onabort = socket.onerror = null
      resolve({ url, carrier: 'websocket', send: b => socket.send(b), close: () => socket.close() })
    }
    socket.onclose = e => ears.closed(Math.max(0, e.code - closeCode), e.reason)
  })
}
