// Calls: those that the client makes, and those that it answers as an owner.

import { read, type Reader } from './codec.js'
import type { Entry } from './entry.js'
import { ServerError } from './errors.js'
import { encode } from './fields.js'
import { F } from './frames.js'
import type { Listeners } from './handlers.js'
import type { Line } from './line.js'
import { filled } from './longer.js'
import type { CallOptions } from './options.js'
import { abortable, type Requests } from './requests.js'
import { bytesOf, refuse } from './values.js'
import type { View } from './view.js'

/** How long a call may take, unless its tag or its caller says otherwise. */
export const callTimeout = 10000

export class Calls {
  constructor(private line: Line, private requests: Requests, private view: View, private listeners: Listeners) {}

  async call(e: Entry, name: string, arg: any, { signal, timeout }: CallOptions = {}): Promise<any> {
    signal?.throwIfAborted()
    const { f, b } = encode(e, name, arg, true)
    const most = e.kind.served.get(f.n)!.timeout
    if (timeout !== undefined && !(timeout > 0)) refuse('The timeout', timeout, 'be above 0')
    const ms = Math.ceil(Math.min(timeout ?? most ?? callTimeout, most ?? 36e5))
    return abortable(signal, new Promise((resolve, reject) => {
      const context = this.requests.ask((error, r) => {
        clearTimeout(timer)
        if (error) reject(error)
        else resolve(read(r!, f.reply!))
      })
      // The server enforces the timeout, but its answer cannot arrive while the network is down. A call that waits for a connection is never
      // sent after this fires, because the line has given up the session and its frames by then.
      const giveUp = () => this.requests.answer(context, new ServerError('No answer came, so the outcome is unknown.', 18))
      // Two steps, because a login makes its first call before the server has said how long it keeps a session.
      let timer = setTimeout(() => (timer = setTimeout(giveUp, this.line.resumesWithin)), ms)
      this.line.frame(F.Call, 5).int(context).int(e.ref).int(f.n).int(ms).raw(b)
    }))
  }

  /** Answers what the server asks this client as an owner. */
  async called(r: Reader): Promise<void> {
    const call = r.int()
    const e = this.view.aliases.get(r.int())
    const f = e?.kind.number.get(r.int())
    r.int()
    const { session } = this.requests
    // In a later session the number means another call.
    const answer = (code: number, text: string) => (session === this.requests.session ? this.line.frame(F.Answer, 4).int(call).int(code).string(text) : null)
    try {
      if (!e || !f) throw new Error('The client does not know the object.')
      const arg = read(r, f.type!)
      const handler = this.listeners.find(e, f.name)
      if (!handler) throw new Error(`The client has no handler for ${e.kind.name}.${f.name}.`)
      const result = await handler[f.name](e.o, arg)
      const reply = e.kind.served.get(f.n)!.reply!
      const b = bytesOf(reply, f.longer ? filled(reply, result, undefined) : result, `The answer to ${e.kind.name}.${f.name}`)
      answer(0, '')?.raw(b)
    } catch (error) {
      const text = String((error as Error | null)?.message ?? error).slice(0, 1000)
      answer(22, text)?.nil() // 22: refused by the game
    }
  }
}
