// The Colyseus side: bun server.mjs PORT CERT KEY CREATURES. Each group is a room, whose state is synchronised by its schema.
import fs from 'node:fs'
import https from 'node:https'
import { Room, Server } from '@colyseus/core'
import { schema, t } from '@colyseus/schema'
import { WebSocketTransport } from '@colyseus/ws-transport'

const [port, cert, key, creatures] = process.argv.slice(2)
const Entity = schema({ x: t.float32(), y: t.float32(), ack: t.uint32() }, 'Entity')
const State = schema({ entities: t.map(Entity) }, 'State')

/** Players move themselves. Patches leave every 50 ms, as by default. */
class Move extends Room {
  maxClients = 10
  state = new State()

  onCreate() {
    this.onMessage(1, ({ userData: { entity } }, [x, y, ack]) => {
      entity.x = x
      entity.y = y
      entity.ack = ack
    })
  }

  onJoin(client) {
    client.userData = { entity: new Entity({ x: 0, y: 0, ack: 0 }), steer: [1, 1, 0] }
    this.state.entities.set(client.sessionId, client.userData.entity)
  }

  onLeave(client) {
    this.state.entities.delete(client.sessionId)
  }
}

/** Players steer, and the room moves them and its creatures. */
class Tick extends Move {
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

const transport = new WebSocketTransport({ server: https.createServer({ cert: fs.readFileSync(cert), key: fs.readFileSync(key) }) })
const game = new Server({ transport, greet: false, gracefullyShutdown: false })
game.define('move', Move)
game.define('tick', Tick)
await game.listen(Number(port), '127.0.0.1')
console.log('READY')
