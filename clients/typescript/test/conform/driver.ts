// The conformance driver (docs/games/writing-a-client.md). It uses the library as a game does, by its public API alone.

import { ServerError, Smoother, connect, type Carrier, type Field, type Interest, type Schema, type Thing, type Type, type World } from '@otpd/client'
import { predict, timelineOf, type Predictor } from '@otpd/client/predict'
import { fromJSON, toJSON, type Json } from './json.js'
import { replay, type Cue } from './playback.js'

type Command = { n: number } & (
  | { do: 'connect'; addresses: string[]; version: string; login: boolean; any: boolean }
  | { do: 'fail-login' | 'disconnect' | 'view' | 'cancel' | 'exit' }
  | { do: 'open' | 'alter'; interest: string; parent: string; zones: number[] }
  | { do: 'follow'; interest: string; id: string; outer: number }
  | { do: 'close'; interest: string }
  | { do: 'set'; id: string; values: Record<string, Json> }
  | { do: 'move'; id: string; parent: string; zone: number; values: Record<string, Json> | null }
  | { do: 'send' | 'call'; id: string; field: string; value: Json; timeout?: number }
  | { do: 'predict'; id: string; rate?: number }
  | { do: 'predicted' | 'frame' | 'due'; id: string }
  | { do: 'input'; id: string; inputs: Pedal[] }
  | { do: 'playback'; cues: Cue[] }
  | { do: 'drawn'; advance: boolean }
  | { do: 'shoot'; id: string; arrows?: number }
  | { do: 'allow'; id: string; field: string }
  | { do: 'smooth'; samples: [number, number][]; at: number[] }
  | { do: 'draw'; events: [number, number?][]; fixed: boolean; ahead?: number }
)

/** An object with its fields, events and calls. */
type Some = Thing & Record<string, any>

type Pedal = { X: number }
type Ride = { X: number; Y: number; At: Date; Input: number }
type Kart = Thing & { Pedal: { First: number; Inputs: Pedal[] }; Ride: Ride }
type Shot = { Seen: Date }
type Archer = Thing & { Shot: { First: number; Inputs: Shot[] }; Stance: Ride }

export interface Setup {
  carrier: Carrier
  /** The client asks the daemon for the schema, and follows its changes. The suite's scenarios about schemas expect that it does not. */
  askSchema?: boolean
}

/** Plays one scenario for the suite at `url`. Resolves with whether there may be another one. */
export async function play(url: string, setup: Setup): Promise<boolean> {
  const schema: Schema = await (await fetch(new URL('schema.json', url.replace(/^ws/, 'http')))).json()
  const socket = new WebSocket(url)
  const driver = new Driver(schema, setup, m => socket.readyState === WebSocket.OPEN && socket.send(JSON.stringify(m)))
  return new Promise<boolean>((resolve, reject) => {
    const can = ['cancel', 'patient', 'send-rate', 'draw', 'ahead', 'visit', 'timeline', 'timing', 'rest']
    if (setup.carrier === 'webtransport') can.push('udp')
    socket.onopen = () => socket.send(JSON.stringify({ can }))
    socket.onmessage = m => {
      const c: Command = JSON.parse(m.data)
      if (c.do === 'exit') resolve(false)
      else void driver.answer(c)
    }
    socket.onclose = e => (e.code === 1000 ? resolve(true) : reject(new Error(`The connection to the suite has ended with code ${e.code}.`)))
  }).finally(() => driver.close())
}

function describe(error: unknown): object {
  if (!(error instanceof ServerError)) return { text: String(error) }
  return { text: error.message, code: error.code, reason: error.reason, until: Number(error.until ?? 0) / 1000 }
}

/** Carries out the commands of one scenario with one client. */
class Driver {
  private connected?: World
  private interests = new Map<string, Interest>()
  private predicted?: { kart: Kart; predictor: Predictor<Ride, Pedal>; corrections: number }
  private bow?: Predictor<Ride, Shot>
  private failLogin = false
  private calls = new AbortController()
  private client = new AbortController()

  constructor(private schema: Schema, private setup: Setup, private say: (message: object) => void) {}

  async answer(c: Command): Promise<void> {
    try {
      this.say({ n: c.n, ok: (await this.run(c)) ?? null })
    } catch (error) {
      this.say({ n: c.n, error: describe(error) })
    }
  }

  close(): void {
    this.client.abort()
  }

  private get world(): World {
    if (!this.connected) throw new Error('The client is not connected.')
    return this.connected
  }

  private async run(c: Command): Promise<unknown> {
    switch (c.do) {
      case 'connect': return this.connect(c)
      case 'fail-login': return void (this.failLogin = true)
      case 'disconnect': return this.world.close()
      case 'view': return this.view()
      case 'open': return void this.interests.set(c.interest, await this.world.open(c.parent, ...c.zones))
      case 'follow': return void this.interests.set(c.interest, await this.world.follow(this.find(c.id), c.outer))
      case 'alter': return this.interests.get(c.interest)!.alter(c.parent, ...c.zones)
      case 'close': return this.interests.get(c.interest)!.close()
      case 'allow': return void this.world.allow(this.find(c.id), c.field)
      case 'set': {
        const o = this.find(c.id)
        return this.wrote(this.world.set(o, this.values(o, c.values)))
      }
      case 'move': {
        const o = this.find(c.id)
        return this.wrote(this.world.move(o, c.parent, c.zone, this.values(o, c.values ?? {})))
      }
      case 'send': {
        const o = this.find(c.id)
        return this.wrote(o[c.field](fromJSON(this.field(o, c.field).type!, c.value)))
      }
      case 'call': {
        const o = this.find(c.id)
        const f = this.field(o, c.field)
        return toJSON(f.reply!, await o[c.field](fromJSON(f.type!, c.value), { signal: this.calls.signal, timeout: c.timeout }))
      }
      case 'cancel':
        this.calls.abort()
        return void (this.calls = new AbortController())
      case 'predict': {
        const kart = this.find(c.id) as Kart
        const predictor = predict(this.world, kart, 'Ride', (ride, pedal) => ({ X: ride.X + pedal.X / 10 }), {
          corrected: () => this.predicted!.corrections++,
          sendRate: c.rate ?? 0,
        })
        return void (this.predicted = { kart, predictor, corrections: 0 })
      }
      case 'input': return c.inputs.forEach(pedal => this.predicted!.predictor.input(pedal))
      case 'due': {
        const due = this.predicted!.predictor.due()
        for (let n = due; n > 0; n--) this.predicted!.predictor.input({ X: 0 })
        return due
      }
      case 'frame':
        this.predicted!.predictor.due()
        return this.run({ ...c, do: 'predicted' })
      case 'predicted': return { X: this.predicted!.predictor.value.X, used: this.predicted!.kart.Ride.Input, corrections: this.predicted!.corrections }
      case 'playback': return replay(c.cues)
      case 'drawn': {
        const timeline = timelineOf(this.world)
        if (c.advance) timeline.advance()
        const all = ['Archer', 'Arrow'].flatMap(type => timeline.draw(type, 'Stance'))
        return all.map(d => ({ id: d.object?.id, parent: d.parent, X: d.position.X }))
      }
      case 'shoot':
        this.bow ??= predict(this.world, this.find(c.id) as Archer, 'Stance', stance => stance, { ease: 3600e3 })
        this.bow.input({})
        for (let i = 1; i <= (c.arrows ?? 1); i++) this.bow.launch('Arrow', () => ({ X: -i, Y: 0 }))
        return
      case 'smooth': {
        const smoother = new Smoother<number>((a, b, f) => a + (b - a) * f)
        c.samples.forEach(([at, v], i) => (i ? smoother.add(at, v) : smoother.set(at, v)))
        return c.at.map(now => smoother.at(now))
      }
      case 'draw': {
        const smoother = new Smoother<number>((a, b, f) => a + (b - a) * f, undefined, c.fixed ? {} : { adaptive: true })
        if (c.ahead) smoother.ahead = c.ahead
        const places = []
        for (const [i, [at, v]] of c.events.entries()) {
          if (v === undefined) places.push(smoother.at(at))
          else if (i) smoother.add(at, v)
          else smoother.set(at, v)
        }
        return places
      }
      default: throw new Error(`The driver has no command ${c.do}.`)
    }
  }

  /** It needs no pin: over http: the library asks the daemon for that. */
  private async connect(c: Command & { do: 'connect' }): Promise<void> {
    const login = async (world: World) => {
      if (this.failLogin) {
        this.failLogin = false
        throw new TypeError('Failed to fetch')
      }
      await world.Gate.Login('ann')
      this.say({ saw: 'login' })
    }
    this.connected = await connect(c.addresses.map(a => `http://${a}`), this.setup.askSchema ? null : this.schema, {
      version: c.version,
      carrier: c.any ? undefined : this.setup.carrier,
      signal: this.client.signal,
      login: c.login ? login : undefined,
      connected: value => this.say({ saw: 'connected', value }),
    })
    void this.world.closed.then(why => this.say({ saw: 'closed', error: describe(why) }))
    this.listen()
  }

  private listen(): void {
    const { world, say } = this
    for (const type of ['Avatar', 'Bell']) {
      world.on(type, {
        enter: (o: Thing) => say({ saw: 'enter', id: o.id }),
        leave: (o: Thing, gone: boolean) => say({ saw: gone ? 'delete' : 'leave', id: o.id }),
      })
    }
    for (const type of ['Avatar', 'Bell', 'Gong', 'Board']) {
      // Only the class that declares a field has its line. The handlers for a Bell hear of a Gong, too.
      for (const f of this.fields(type).filter(f => f.line && (!f.kind || f.kind === 'event'))) {
        world.on(type, { [f.name]: (o: Thing, v: unknown) => say({ saw: f.kind ?? 'field', id: o.id, field: f.name, value: toJSON(f.type!, v) }) })
      }
    }
    for (const f of this.fields('Chest').filter(f => f.type!.of)) {
      const json = (v: unknown) => (v === undefined ? v : toJSON(f.type!.of as Type, v))
      world.on('Chest', {
        [`${f.name}Entry`]: (o: Thing, key: unknown, now: unknown, old: unknown) => say({ saw: 'entry', id: o.id, field: f.name, key, value: json(now), old: json(old) }),
      })
    }
    world.on('Archer', {
      Shout(o: Thing, value: unknown) {
        timelineOf(world).later(() => say({ saw: 'event', id: o.id, field: 'Shout', value }))
      },
    })
    world.on('Avatar', {
      Ask(o: Thing, value: unknown) {
        say({ saw: 'event', id: o.id, field: 'Ask', value })
        if (value === 'fail') throw new Error('the player says no')
        return `${value}!`
      },
    })
  }

  /** Reports a write if the server refuses it. The command does not wait for that. */
  private wrote(write: Promise<void>): void {
    write.catch((error: ServerError) => error.code && !error.unknown && this.say({ saw: 'refused', value: error.code }))
  }

  private view(): object[] {
    const objects = new Set<Some>(this.schema.classes.flatMap(c => this.connected?.all(c.name) ?? []))
    return Array.from(objects, o => {
      const stored = this.fields(o.type).filter(f => !f.kind && o[f.name] !== undefined)
      const values = Object.fromEntries(stored.map(f => [f.name, toJSON(f.type!, o[f.name])]))
      return { id: o.id, class: o.type, parent: o.parent || 'none', zone: o.zone, owned: o.owned, values }
    })
  }

  private find(id: string): Some {
    const uberdog = this.schema.uberdogs[id]
    const o = uberdog ? this.world[uberdog] : this.world.find(id)
    if (!o) throw new Error(`The object ${id} is not here.`)
    return o
  }

  private fields(type: string): Field[] {
    return this.schema.classes.find(c => c.name === type)!.fields
  }

  private field(o: Thing, name: string): Field {
    return this.fields(o.type).find(f => f.name === name)!
  }

  private values(o: Thing, values: Record<string, Json>): Record<string, unknown> {
    return Object.fromEntries(Object.entries(values).map(([name, v]) => [name, fromJSON(this.field(o, name).type!, v)]))
  }
}
