// The classes of the game, by the numbers that the server uses for them.

import { difference } from './compare.js'
import type { Kind } from './entry.js'
import { grow } from './longer.js'
import type { Class, Field, Schema, Thing } from './schema.js'

export class Classes {
  /** By the server's numbers. A class that this client does not know leaves a gap. */
  kinds: (Kind | undefined)[] = []
  /** The server's schema; the game's own until the server has sent another. */
  server: Schema<unknown>
  /** Objects keep their kind, so a kind is updated in place when the schema changes. */
  private known = new Map<string, Kind>()

  /**
   * @param follows the schema came from the server, and is replaced when that has another.
   * @param invoke sends an event or makes a call.
   */
  constructor(public schema: Schema<unknown>, readonly follows: boolean, private invoke: (o: Thing, f: Field, ...args: any[]) => Promise<any>) {
    this.adopt((this.server = schema))
  }

  named(name: string): Kind | undefined {
    return this.known.get(name)
  }

  /** Takes in the server's schema. Returns the first difference if it contradicts the schema that the client had so far. */
  adopt(server: Schema<unknown>): string | undefined {
    // A page that follows the server has objects with the shorter types, and starts again.
    const own = server === this.schema || this.follows ? this.schema : grow(this.schema, server)
    const why = server === own ? undefined : difference(server, own)
    if (this.follows) this.schema = server
    else if (why) return why
    this.server = server
    for (const c of (this.follows ? server : own).classes) this.update(c, !why)
    for (const kind of this.known.values()) kind.served = new Map(server.classes.find(c => c.name === kind.name)?.fields.map(f => [f.n, f]))
    this.number(server.classes.map(c => c.name))
    return why
  }

  /** Gives classes the numbers of the server. */
  number(names: (string | null | undefined)[]): void {
    this.kinds = names.map(name => this.named(name!))
  }

  /** @param compatible fields keep their identity, by which writes in flight find them. */
  private update(c: Class, compatible: boolean): void {
    // Objects are found by their identity. Vue would wrap them in proxies, but leaves alone what has a tag of its own.
    const kind = this.named(c.name) ?? ({ make: { [Symbol.toStringTag]: 'Thing' } as object } as Kind)
    const { invoke } = this
    const fields = c.fields.map(f => Object.assign((compatible && kind.number?.get(f.n)) || {}, f, { hidden: this.schema.strict && f.hidden, longer: f.longer }) as Field)
    for (const f of fields) {
      if (f.kind === 'event' || f.kind === 'call') kind.make[f.name] = function (this: Thing, ...args: any[]) {
        return invoke(this, kind.named.get(f.name) ?? f, ...args) // the game may keep a method beyond a change
      }
    }
    this.known.set(c.name, Object.assign(kind, c, { fields, number: new Map(fields.map(f => [f.n, f])), named: new Map(fields.map(f => [f.name, f])) }))
  }
}
