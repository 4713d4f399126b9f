// The Colyseus side: bun server.mjs PORT CERT KEY CREATURES GROUP UNREWARDED. Each group is a room, whose state is synchronised by its schema.
import fs from 'node:fs'
import https from 'node:https'
import { Room, Server } from '@colyseus/core'
import { Encoder, StateView, schema, t } from '@colyseus/schema'
import { WebSocketTransport } from '@colyseus/ws-transport'

const [port, cert, key, creatures, group, unrewarded] = process.argv.slice(2)
const rewarded = unrewarded !== 'true'
const Entity = schema({ x: t.float32(), y: t.float32(), ack: t.uint32() }, 'Entity')
const State = schema({ entities: t.map(Entity) }, 'State')

/** Players steer, and the room moves them and its creatures. */
class Tick extends Room {
  maxClients = Number(group)
  state = new State()

  onJoin(client) {
    client.userData = { entity: new Entity({ x: 0, y: 0, ack: 0 }), steer: [1, 1, 0] }
    this.state.entities.set(client.sessionId, client.userData.entity)
  }

  onLeave(client) {
    this.state.entities.delete(client.sessionId)
  }

  onCreate() {
    this.onMessage(1, (client, steer) => {
      client.userData.steer = steer
      this.playing = true
    })
    this.creatures = Array.from({ length: Number(creatures) }, (_, angle) => ({ angle, entity: new Entity({ x: 0, y: 0, ack: 0 }) }))
    this.creatures.forEach((c, i) => this.state.entities.set('creature' + i, c.entity))
    this.setSimulationInterval(() => this.playing && this.step(), 50)
    this.patchRate = null
  }

  step() {
    for (const { userData: u } of this.clients) {
      if (!u) continue
      u.entity.x += u.steer[0] * 0.05
      u.entity.y += u.steer[1] * 0.05
      u.entity.ack = u.steer[2]
    }
    for (const c of this.creatures) {
      c.angle += 0.05
      c.entity.x = 10 * Math.cos(c.angle)
      c.entity.y = 10 * Math.sin(c.angle)
    }
    this.broadcastPatch() // at the end of the tick, not by a second timer
  }
}

const numbers = (prefix, n) => Object.fromEntries(Array.from({ length: n }, (_, i) => [prefix + i, t.int32().default(0)]))
const OWNER = 1, ENTRIES = 200, REWARDS = 10, AREA = 28, SIDE = 33, CELL = 16 // as in world/land.go
const Private = schema({ gold: t.int32().default(0), ...numbers('own', 26), items: t.map('int32') }, 'Private')
const Hero = schema({ x: t.float32(), y: t.float32(), ack: t.uint32(), name: t.string(), guild: t.string(), ...numbers('seen', 8), own: t.ref(Private).view(OWNER) }, 'Hero')
const Land = schema({ heroes: t.map(Hero).view() }, 'Land')
if (group > 10) Encoder.BUFFER_SIZE = 16 << 20 // all views of a tick share it

/** One room. A player's view has the heroes in the nine cells around it, and changes only when somebody changes cell. Nothing is stored. */
class Grid extends Room {
  state = new Land()
  cells = Array.from({ length: SIDE * SIDE }, () => new Set())
  count = 0

  onCreate() {
    this.onMessage(1, (client, steer) => {
      client.userData.steer = steer
      this.playing = true
    })
    this.setSimulationInterval(() => this.step(), 50)
    this.patchRate = null
  }

  onJoin(client) {
    const n = this.count++, r = Math.sqrt(n * AREA / Math.PI), angle = n * Math.PI * (3 - Math.sqrt(5))
    const hero = new Hero({ x: r * Math.cos(angle), y: r * Math.sin(angle), ack: 0, name: 'hero' + n, guild: 'walkers', own: new Private() })
    for (let i = 0; i < ENTRIES; i++) hero.own.items.set('item' + i, 1)
    this.state.heroes.set(client.sessionId, hero)
    client.view = new StateView()
    client.view.add(hero)
    client.view.add(hero, OWNER)
    client.userData = { hero, steer: [0, 0, 0], view: client.view, col: -9, row: -9, ticks: n }
    this.walk(client.userData)
  }

  /** Calls f for everybody around one cell who is not around another. */
  around(col, row, notCol, notRow, f) {
    for (let r = Math.max(row - 1, 0); r <= Math.min(row + 1, SIDE - 1); r++)
      for (let c = Math.max(col - 1, 0); c <= Math.min(col + 1, SIDE - 1); c++)
        if (Math.abs(c - notCol) > 1 || Math.abs(r - notRow) > 1) this.cells[r * SIDE + c].forEach(f)
  }

  /** Changes the cell once the hero is a metre beyond it. */
  walk(u) {
    const x = u.hero.x / CELL + SIDE / 2, y = u.hero.y / CELL + SIDE / 2
    if (Math.max(Math.abs(x - u.col - 0.5), Math.abs(y - u.row - 0.5)) <= 0.5 + 1 / CELL) return
    const col = Math.floor(x), row = Math.floor(y)
    this.cells[u.row * SIDE + u.col]?.delete(u)
    this.around(u.col, u.row, col, row, o => (u.view.remove(o.hero), o.view.remove(u.hero)))
    this.around(col, row, u.col, u.row, o => (u.view.add(o.hero), o.view.add(u.hero)))
    this.cells[(u.row = row) * SIDE + (u.col = col)].add(u)
  }

  step() {
    const every = Math.max(1, Math.floor(this.count / REWARDS))
    for (const { userData: u } of this.playing ? this.clients : []) {
      if (!u) continue
      u.hero.x += u.steer[0] * 0.05
      u.hero.y += u.steer[1] * 0.05
      u.hero.ack = u.steer[2]
      this.walk(u)
      if (!rewarded || ++u.ticks % every) continue
      const own = u.hero.own, item = 'item' + ++own.gold % ENTRIES
      own.items.set(item, own.items.get(item) + 1)
    }
    this.broadcastPatch()
  }
}

const transport = new WebSocketTransport({ server: https.createServer({ cert: fs.readFileSync(cert), key: fs.readFileSync(key) }) })
const game = new Server({ transport, greet: false, gracefullyShutdown: false })
game.define('groups', Tick)
game.define('grid', Grid)
await game.listen(Number(port), '127.0.0.1')
console.log('READY')
