// The classes of the game, by the numbers that the server uses for them.

import type { Class, Field, Schema, Thing } from './schema.js'

/** A class with its fields indexed. */
export interface Kind extends Class {
  number: Map<number, Field>
  named: Map<string, Field>
  /** The prototype of its objects, which has a method for each event and call. */
  make: object
}

export class Classes {
  /** By the server's numbers. A class that this client does not know leaves a gap. */
  kinds: (Kind | undefined)[] = []

  /** @param invoke sends an event or makes a call. */
  constructor(readonly schema: Schema<unknown>, private invoke: (o: Thing, f: Field, ...args: any[]) => Promise<any>) {
    this.number(schema.classes.map(c => c.name))
  }

  named(name: string): Kind | undefined {
    return this.kinds.find(k => k?.name === name)
  }

  /** Takes in the text of the server's schema. What differs besides the numbers of classes is compatible, or does not decode. */
  adopt(text: string): void {
    this.number([...text.matchAll(/^dclass (\w+)/gm)].map(m => m[1]!))
  }

  /** Gives classes the numbers of the server. */
  number(names: (string | null | undefined)[]): void {
    const kinds = new Map(this.schema.classes.map(c => [c.name, this.named(c.name) ?? this.kind(c)]))
    this.kinds = names.map(name => kinds.get(name!))
  }

  private kind(c: Class): Kind {
    const make: Record<string, any> = {}
    const { invoke } = this
    for (const f of c.fields) {
      if (f.kind === 'event' || f.kind === 'call') make[f.name] = function (this: Thing, ...args: any[]) {
        return invoke(this, f, ...args)
      }
    }
    return { ...c, make, number: new Map(c.fields.map(f => [f.n, f])), named: new Map(c.fields.map(f => [f.name, f])) }
  }
}
