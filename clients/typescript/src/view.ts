// The objects that the session sees or owns, kept up to date by the server's frames.

import type { Classes } from './classes.js'
import { Reader } from './codec.js'
import { changes, hasEntries } from './entries.js'
import { countFrom, fresh, type Entry, type Place, type Kind } from './entry.js'
import { field, fields, has, place, zero } from './fields.js'
import { F } from './frames.js'
import type { Listeners } from './handlers.js'
import type { Field, Thing } from './schema.js'
import { SmallValues } from './small.js'
import { Snapshots, type Store } from './stores.js'
import { same } from './values.js'

/** Aliases from here on name UberDOGs. */
const uberdogs = 2 ** 31

export class View {
  readonly objects = new Map<string, Entry>()
  readonly aliases = new Map<number, Entry>()
  readonly small = new SmallValues(this.aliases, (e, serial, n, r) => this.latest(e, serial, n, r))
  private entries = new WeakMap<object, Entry>()
  /** The objects that have entered, by their class and each class that it inherits from. */
  private members = new Map<string, { entries: Set<Entry>; store: Snapshots<any[]> }>()
  /** Who waits for another object of this client's own. */
  private changes: (() => void)[] = []

  constructor(private classes: Classes, private listeners: Listeners) {}

  /** Brings the objects up to date with the schemas, and returns the UberDOGs that the server has. */
  adopt(): Thing[] {
    const { schema, server } = this.classes
    for (const e of this.objects.values()) this.defaults(e)
    for (const [id, type] of Object.entries(schema.uberdogs)) {
      const n = Number(id.slice(1))
      const old = this.aliases.get(uberdogs + n)
      if (old?.o.type === type) continue
      if (old) old.unbound = true
      this.aliases.set(uberdogs + n, this.entry(id, this.classes.named(type)!, -n))
    }
    return [...this.aliases.values()].filter(e => e.ref < 0 && !(e.unbound = server.uberdogs[e.o.id] !== e.o.type)).map(e => e.o)
  }

  all(type: string): any[] {
    return Array.from(this.ofClass(type).entries, e => e.o)
  }

  watch(what: string | Thing): Store<any> {
    if (typeof what === 'string') return this.ofClass(what).store
    const e = this.entries.get(what)
    if (!e) throw new TypeError('Only an object of this world, or the name of a class, can be watched.')
    return (e.store ??= new Snapshots(() => this.copy(e.o)))
  }

  /** Returns a copy of an object that stands for it in requests. */
  copy(o: Thing): Thing {
    const copy = Object.assign(Object.create(Object.getPrototypeOf(o)), o)
    this.entries.set(copy, this.entries.get(o)!)
    return copy
  }

  private ofClass(type: string) {
    if (!this.members.has(type)) this.members.set(type, { entries: new Set(), store: new Snapshots(() => this.all(type)) })
    return this.members.get(type)!
  }

  private index(e: Entry, how: 'add' | 'delete'): void {
    for (const type of e.kind.is) {
      const { entries, store } = this.ofClass(type)
      entries[how](e)
      store.changed()
    }
  }

  /** Resolves when the client owns another object, or has lost all. */
  changed(): Promise<void> {
    return new Promise(resolve => this.changes.push(resolve))
  }

  /** All objects leave. */
  clear(): void {
    for (const e of Array.from(this.objects.values())) this.leave(e, false)
    this.small.reset()
    this.wake()
  }

  of(o: Thing): Entry {
    const e = this.entries.get(o)
    if (!e?.o.here) throw new Error(`The ${o.type} ${o.id} has left. After a new session, world.own and the enter handlers give new objects.`)
    return e
  }

  /** Takes in a frame about objects. */
  hear(kind: F, r: Reader): void {
    const about = () => this.aliases.get(r.int())
    switch (kind) {
      case F.Enter:
      case F.EnterOwner: return this.enter(r, kind === F.EnterOwner)
      case F.Declare: {
        const alias = r.int()
        const id = r.id()
        const kind = this.classes.kinds[r.int()]
        if (kind) this.name(this.objects.get(id) ?? this.entry(id, kind, alias), alias).told = true
        return
      }
      case F.Aliases: { // the session has another agent
        this.small.reset()
        const old = new Map(this.aliases)
        for (const alias of old.keys()) if (alias < uberdogs) this.aliases.delete(alias)
        for (let n = r.array(); n > 0; n -= 2) {
          const e = old.get(r.int())
          const alias = r.int()
          if (e) this.aliases.set((e.ref = alias), e)
        }
        return
      }
      case F.Leave:
      case F.LeaveOwner:
      case F.Undeclare: {
        const e = about()
        if (!e) return
        return this.keep(e, kind !== F.Leave, kind !== F.LeaveOwner, kind !== F.Undeclare, kind !== F.Undeclare && r.int() === 3)
      }
      case F.Adopted: {
        this.small.reset()
        const kept = new Map<string, [number, boolean, boolean, boolean]>()
        for (let n = r.array(); n > 0; n--) kept.set((r.array(), r.id()), [r.int(), r.bool(), r.bool(), r.bool()])
        const all = Array.from(this.objects.values())
        for (const e of all) this.aliases.delete(e.ref)
        for (const e of all) if ((e.ref = kept.get(e.o.id)?.[0] ?? 0)) this.aliases.set(e.ref, e)
        for (const e of all) {
          const [, seen, owned, told] = kept.get(e.o.id) ?? []
          this.keep(e, seen, owned, told)
        }
        return
      }
      case F.Location: {
        const e = about()
        return e && this.moved(e, place(r))
      }
      case F.Update: {
        const e = about()
        return e && field(e, r.int(), r, (f, v) => f.latest || this.heard(e, f, v, true), true)
      }
      case F.Updates: {
        const e = about()
        return e && fields(e, r, (f, v) => f.latest || this.heard(e, f, v, true), true)
      }
      case F.Values: {
        const e = about()
        if (!e) return
        countFrom(e, r.int())
        return this.replace(e, r, false)
      }
      case F.Latest: {
        const e = about()
        return e && this.latest(e, r.int(), r.int(), r)
      }
      case F.LatestBatch: {
        const n = r.int()
        const values = new Reader(r.bytes())
        for (let alias = 0, serial = 0; values.at < values.b.length;) {
          const e = this.aliases.get((alias = (alias + values.int()) >>> 0))
          serial = (serial + values.int()) & 0xffff
          if (e) this.latest(e, serial, n, values)
          else values.value()
        }
      }
    }
  }

  private latest(e: Entry, serial: number, n: number, r: Reader): void {
    field(e, n, r, (f, v) => fresh(e, f, serial) && this.heard(e, f, v, true))
  }

  /** Takes away the reasons to keep an object that are false here. It leaves with the last one. */
  private keep(e: Entry, seen = false, owned = false, told = false, gone = false): void {
    const disowned = e.owned && !owned
    e.seen &&= seen
    e.told &&= told
    e.o.owned = !!(e.owned &&= owned)
    if (!e.seen && !e.owned && !e.told) return this.leave(e, gone)
    if (disowned) this.disown(e)
    e.store?.changed()
  }

  private entry(id: string, kind: Kind, ref: number): Entry {
    const o = Object.assign(Object.create(kind.make), { id, type: kind.name, parent: '', zone: 0, owned: false, here: true })
    const e: Entry = { o, kind, ref, life: 0n, serial: 0, heard: new Map(), pending: new Map(), sent: [], streaming: 0 }
    this.entries.set(o, e)
    this.defaults(e)
    return e
  }

  /** Gives fields without a value their default, unless they are hidden from this client. */
  private defaults(e: Entry): void {
    for (const f of e.kind.fields) {
      if (!f.kind && e.o[f.name] === undefined) this.show(e, f, !f.hidden || (f.hidden === 'others' && e.owned) ? zero(f) : undefined, false)
    }
  }

  /** Forgets the values that only the owner sees. Nobody has set them, so no handler runs. */
  private disown(e: Entry): void {
    for (const f of e.kind.fields) {
      if (!f.hidden && (e.kind.served.get(f.n)?.hidden !== 'others' || has(e, f, 'party'))) continue
      e.pending.delete(f)
      e.heard.delete(f)
      e.o[f.name] = f.hidden ? undefined : zero(f)
    }
  }

  private name(e: Entry, alias: number): Entry {
    if (this.aliases.get(e.ref) === e) this.aliases.delete(e.ref)
    e.ref = alias
    this.aliases.set(alias, e)
    this.objects.set(e.o.id, e)
    return e
  }

  /** An object comes into view, or into this client's hands, or is told once more. */
  private enter(r: Reader, owner: boolean): void {
    const alias = r.int()
    const id = r.id()
    const kind = this.classes.kinds[r.int()]
    if (!kind) return // of a class that this client does not know
    const at = place(r)
    const serial = r.int()
    const owned = owner || r.bool()
    r.array()
    const life = r.bigint()
    r.int()
    r.int()
    let e = this.objects.get(id)
    if (e?.entered && e.life !== life) {
      this.leave(e, true)
      e = undefined
    }
    e = this.name(e ?? this.entry(id, kind, alias), alias)
    e.life = life
    if (!e.entered) e.heard.clear()
    countFrom(e, serial)
    if (!owner) {
      e.seen = true
      e.interval = 0
    }
    e.owned ||= owned
    e.o.owned = e.owned
    e.store?.changed()
    this.moved(e, at)
    this.replace(e, r, owner)
    if (owned) this.defaults(e)
    if (!e.entered) {
      e.entered = true
      this.index(e, 'add')
      this.listeners.tell(e, 'enter')
    }
    if (owned) this.wake()
  }

  /**
   * Takes in the present values, except where a datagram has brought a newer one. A field that is left out has no value, if the frame
   * would have had it. `owner`: it is an EnterOwner.
   */
  private replace(e: Entry, r: Reader, owner: boolean): void {
    const unset = new Set(e.entered ? e.kind.fields : [])
    fields(e, r, (f, v) => {
      unset.delete(f)
      if (!e.heard.has(f)) this.heard(e, f, v, false)
    }, true)
    for (const f of unset) {
      if (e.heard.has(f)) continue
      if (!f.kind && (has(e, f, 'broadcast') || has(e, f, 'clrecv') || (owner && has(e, f, 'ownrecv')))) this.heard(e, f, zero(f), false)
    }
  }

  private wake(): void {
    this.changes.splice(0).forEach(f => f())
  }

  private leave(e: Entry, gone: boolean): void {
    if (!e.o.here) return // a handler has closed the world while all objects were leaving
    this.aliases.delete(e.ref)
    this.objects.delete(e.o.id)
    e.o.here = false
    e.store?.changed()
    if (!e.entered) return
    e.entered = false // a write that fails later is undone without a handler
    this.index(e, 'delete')
    this.listeners.tell(e, 'leave', gone)
  }

  moved(e: Entry, at: Place): void {
    const p = e.pending.get(null)
    if (p) p.truth = at
    else if (e.o.parent !== at.parent || e.o.zone !== at.zone) {
      Object.assign(e.o, at)
      e.store?.changed()
      if (e.entered) this.listeners.tell(e, 'move')
    }
  }

  /** Somebody else set a value, or sent an event. */
  private heard(e: Entry, f: Field, v: any, live: boolean): void {
    const p = e.pending.get(f)
    if (f.kind) this.listeners.tell(e, f.name, v)
    else if (p) Object.assign(p, { truth: v, heard: true })
    else this.show(e, f, v, live)
  }

  show(e: Entry, f: Field, v: any, always: boolean): void {
    const old = e.o[f.name]
    e.o[f.name] = v
    if (e.store && !same(old, v)) e.store.changed()
    const entry = `${f.name}Entry`
    if (e.entered && hasEntries(f) && !e.kind.named.has(entry) && this.listeners.find(e, entry)) {
      changes(f.type!, old ?? zero(f), v ?? zero(f), (...change) => this.listeners.tell(e, entry, ...change))
    }
    if (e.entered && (always || !same(old, v))) this.listeners.tell(e, f.name, v, old)
  }
}
