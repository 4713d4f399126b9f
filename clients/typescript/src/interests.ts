// Interests: the zones that the client asks to see.

import type { Writer } from './codec.js'
import { ServerError } from './errors.js'
import { F } from './frames.js'
import type { Line } from './line.js'
import type { Requests } from './requests.js'
import type { Thing } from './schema.js'
import { checkParent, checkSize, checkZone, checked } from './values.js'
import type { View } from './view.js'

/** A wish to see the objects in some zones. */
export interface Interest {
  /** Changes what is seen; what is in both stays in view. */
  alter(parent: string, ...zones: number[]): Promise<void>
  close(): Promise<void>
}

export class Interests {
  /** How many sessions there were before this one. */
  session = 0
  private handle = 0
  /** What asks for each interest, and in which session it was opened. Nothing is asked if it cannot be opened any more. */
  private interests = new Map<number, { request: (context: number) => Writer | undefined; session: number }>()

  constructor(private line: Line, private requests: Requests, private view: View) {}

  open(parent: string, zones: number[]): Promise<Interest> {
    return this.interest(handle => this.zones(handle, parent, zones))
  }

  follow(o: Thing, outer: number): Promise<Interest> {
    if (!this.view.of(o).owned) throw new ServerError(`This client may not follow a ${o.type} that it does not own.`, 11)
    checked({ is: 'int', min: 0, max: 255 }, outer, 'The number of outer parents')
    return this.interest(handle => context => {
      const e = this.view.objects.get(o.id) // the same in the next session, if it is this client's own there
      return e?.owned ? this.line.frame(F.Follow, 4).int(context).int(handle).int(e.ref).int(outer) : undefined
    })
  }

  /** Opens again what the session before had open. */
  reopen(): void {
    const { session } = this
    for (const [handle, x] of this.interests) {
      if (x.session === session) continue // login has opened it
      x.session = session
      const context = this.requests.ask(error => error && session === this.session && this.interests.delete(handle))
      if (!x.request(context)) this.requests.answer(context, new ServerError('', 1))
    }
  }

  private zones(handle: number, parent: string, zones: number[]) {
    checkParent(parent)
    zones = zones.map(checkZone).sort((a, b) => a - b)
    checkSize('The interest', 18 + 5 * zones.length)
    return (context: number) => zones.reduce((w, z) => w.int(z), this.line.frame(F.AddInterest, 4).int(context).int(handle).id(parent).array(zones.length))
  }

  private async interest(wish: (handle: number) => (context: number) => Writer | undefined): Promise<Interest> {
    const handle = (this.handle = (this.handle % 32767) + 1)
    const ask = async (request: (context: number) => Writer | undefined) => {
      await this.requests.done(request)
      this.interests.set(handle, { request, session: this.session })
    }
    await ask(wish(handle))
    return {
      alter: async (parent, ...zones) => ask(this.zones(handle, parent, zones)),
      close: () => {
        this.interests.delete(handle)
        return this.requests.done(context => this.line.frame(F.RemoveInterest, 2).int(context).int(handle))
      },
    }
  }
}
