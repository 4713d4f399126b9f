// Sends the datagrams of a WebTransport session without letting a queue form.

/** How many the browser may have taken and not yet reported as sent. With its default of 1, a page sends one a frame. */
const buffered = 64
/** After so many milliseconds, a newer value has followed a datagram, or the stream has repeated it. */
const stale = 200

/** Returns a function that sends a datagram. Those that have waited too long for the browser are dropped. */
export function datagramSender(datagrams: WebTransportDatagramDuplexStream): (b: Uint8Array<ArrayBuffer>) => void {
  // The standard has renamed the first limit, and has a function where it used to have a stream.
  Object.assign(datagrams, { outgoingHighWaterMark: buffered, outgoingMaxBufferedDatagrams: buffered })
  const writer = ((datagrams as any).createWritable?.() ?? datagrams.writable).getWriter()

  const waiting: { b: Uint8Array; at: number }[] = []
  let writing = false

  function dropStale(): void {
    while (waiting.length > 1 && performance.now() - waiting[0]!.at > stale) waiting.shift()
  }

  function writeNext(): void {
    dropStale()
    const next = waiting.shift()
    writing = !!next
    if (next) writer.write(next.b).then(writeNext, writeNext)
  }

  return b => {
    waiting.push({ b, at: performance.now() })
    if (writing) dropStale()
    else writeNext()
  }
}
