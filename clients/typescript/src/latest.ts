// Latest values: only the newest counts, so they may travel as datagrams.

import { Writer, type Reader } from './codec.js'
import { newer, type Entry, type Sent } from './entry.js'
import type { ServerError } from './errors.js'
import { fields, place, type Encoded } from './fields.js'
import { F } from './frames.js'
import type { Line } from './line.js'
import { hold, release } from './prediction.js'
import type { Field } from './schema.js'
import type { View } from './view.js'

/** After how long a latest value that is not acknowledged is repeated on the stream. */
const repeatAfter = 200
/** How many bytes go into a datagram. */
const datagram = 1100

export class Latest {
  /** Counters of latest values, by object, for when it comes back. */
  private counters = new Map<string, number>()
  private repeating = false

  constructor(private line: Line, private view: View) {}

  set(e: Entry, list: Encoded[]): void {
    for (const x of list) {
      const before = e.sent.find(s => s.f === x.f && !s.past)
      if (before) {
        before.past = true
        e.o[x.f.name] = x.v
        e.store?.changed()
      } else hold(e, x.f, x.v)
      const serial = ((this.counters.get(e.o.id) ?? 0) + 1) & 0xffff
      this.counters.set(e.o.id, serial)
      e.sent.push({ ...x, serial, at: performance.now() })
    }
    e.sent = e.sent.slice(-64)
    // While one is on its way on the stream, a datagram would overtake it.
    const grams = this.line.datagrams && !e.streaming && !e.sent.some(x => x.streamed && !x.past)
    const w = new Writer()
    for (const x of e.sent) {
      if (x.past || x.streamed || !this.line.open) continue // without a connection only the newest is kept
      if (!grams || w.length + x.b.length > datagram) this.stream(e, x)
      else this.latest(w.array(5).int(F.SetLatest), e, x)
    }
    if (w.length) this.line.datagram(w.take())
    if (!this.repeating) this.repeat()
  }

  private latest(w: Writer, e: Entry, x: Sent): void {
    w.int(e.ref).int(x.serial).int(x.f.n).raw(x.b)
  }

  stream(e: Entry, x: Sent): void {
    x.streamed = true
    this.latest(this.line.frame(F.SetLatest, 4), e, x)
  }

  /** Repeats on the stream what has no acknowledgement, because the session is about to end. */
  flush(): void {
    for (const e of this.view.objects.values()) for (const x of e.sent) if (!x.past && !x.streamed) this.stream(e, x)
  }

  /** Repeats the values that a dead daemon has not acknowledged. */
  failOver(): void {
    for (const e of this.view.objects.values()) for (const x of e.sent) x.streamed = false
    if (!this.repeating) this.repeat()
  }

  /** Sends again on the stream what may have been lost. */
  private repeat(): void {
    this.repeating = false
    for (const e of this.view.objects.values()) {
      for (const x of e.sent) {
        if (x.past || x.streamed) continue
        if (this.line.open && performance.now() - x.at >= repeatAfter) this.stream(e, x)
        else this.repeating = true
      }
    }
    if (this.repeating) setTimeout(() => this.repeat(), repeatAfter / 4)
  }

  done(e: Entry, serial: number, now: number): void {
    const done = e.sent.filter(x => !newer(x.serial, serial))
    e.sent = e.sent.filter(x => newer(x.serial, serial))
    for (const x of done) {
      const truth = new Map(x.serial === serial ? [[x.f, x.v]] : [])
      if (!x.past) release(this.view, e, x.f, truth, now)
    }
  }

  /** Takes back a value that the server refused. */
  refused(e: Entry, serial: number, error: ServerError, r: Reader): void {
    const x = e.sent.find(x => x.serial === serial)
    if (!x || x.past) return
    x.past = true
    place(r)
    const truth = new Map<Field | null, any>()
    fields(e, r, (f, v) => truth.set(f, v))
    release(this.view, e, x.f, truth, r.int())
    console.warn(`otpd: Setting ${e.kind.name}.${x.f.name} failed:`, error.message)
  }
}
