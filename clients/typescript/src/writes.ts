// Sets, events and moves: what the client changes of objects.

import { encode, fields, has, place } from './fields.js'
import type { Place } from './entry.js'
import { ServerError } from './errors.js'
import { F } from './frames.js'
import type { Grids } from './grid.js'
import type { Latest } from './latest.js'
import type { Line } from './line.js'
import { hold, release } from './prediction.js'
import type { Requests } from './requests.js'
import type { Field, Thing } from './schema.js'
import { checkParent, checkSize, checkZone, plain, refuse } from './values.js'
import type { View } from './view.js'

export class Writes {
  constructor(private line: Line, private requests: Requests, private view: View, private grids: Grids, private latest: Latest) {}

  /** Sends values, events included, and a move if there is one. */
  put(o: Thing, values: object, to?: Place): Promise<void> {
    const e = this.view.of(o)
    const list = Object.entries(plain(values, 'The argument with the values')).map(([name, v]) => encode(e, name, v)).sort((a, b) => a.f.n - b.f.n)
    const position = list.find(x => x.f.position)
    to = to ? { parent: checkParent(to.parent), zone: checkZone(to.zone) } : this.grids.step(e, position?.v, position && e.o[position.f.name])
    if (to?.parent === o.id) refuse('The parent', o.id, 'be another object than the one that moves')
    if (to && !e.owned) throw new ServerError(`This client may not move a ${o.type} that it does not own.`, 11)
    // The location takes up to 24 bytes, and the number of each further field 3.
    checkSize(list.map(x => `${o.type}.${x.f.name}`).join(' with '), list.reduce((n, x) => n + 3 + x.b.length, to ? 21 : -3))
    if (!to && list.every(x => x.f.latest)) {
      this.latest.set(e, list)
      return Promise.resolve()
    }
    // A datagram that came later than this would bring back what it replaces.
    for (const x of e.sent) if (!x.streamed && !x.past) this.latest.stream(e, x)
    for (const x of list) if (!x.f.kind) hold(e, x.f, x.v)
    if (to) hold(e, null, to)
    e.streaming++
    const result = new Promise<void>((resolve, reject) => {
      const context = this.requests.ask((error, r) => {
        e.streaming--
        // An answer has the object's counter of latest values, a refusal also what the values are.
        // The game may have changed a value that it reviews. That one has arrived before the answer.
        const accepted = list.filter(x => !(e.pending.get(x.f)?.heard && has(e, x.f, 'review')))
        const truth = new Map<Field | null, any>(error ? [] : [...accepted.map(x => [x.f, x.v] as const), [null, to]])
        if (error && r) {
          const at = place(r)
          if (at.parent) truth.set(null, at)
          fields(e, r, (f, v) => truth.set(f, v))
        }
        const now = r?.int() ?? 0
        for (const f of [...list.filter(x => !x.f.kind).map(x => x.f), ...(to ? [null] : [])]) release(this.view, e, f, truth, now)
        if (error) reject(error)
        else resolve()
      })
      const w = to ? this.line.frame(F.Move, 4).int(context).int(e.ref).array(2).id(to.parent).int(to.zone) : this.line.frame(F.Set, 3).int(context).int(e.ref)
      w.map(list.length)
      for (const x of list) w.int(x.f.n).raw(x.b)
    })
    result.catch(error => this.requests.over || console.warn(`otpd: Setting ${Object.keys(values).join(', ')} of ${e.kind.name} failed:`, error.message))
    return result
  }
}
