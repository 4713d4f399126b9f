// Connects to the server, and starts Phaser and the HUD.

import { loadMap } from '@otpd/client/tiled'
import Phaser from 'phaser'
import { createRoot } from 'react-dom/client'
import { schema } from '../gen/game'
import { cover } from './curtain.js'
import { Hud } from './hud'
import { Player } from './player'
import { firstWood } from './rules'
import { WorldScene } from './scene'
import { join } from './session.js'

const mapPath = 'maps/village.tmx' // as in world.go
const hud = createRoot(document.querySelector('#hud')!)

const map = await loadMap(mapPath).catch(error => {
  cover('The map cannot be loaded.', { 'Try again': () => location.reload() })
  throw error
})

const world = await join({
  schema,
  enter: async world => world.follow(await world.own('Avatar')),
  say: show,
  hasProgress: world => world.all('Avatar').some(a => a.owned && a.Wood !== firstWood),
})

const player = new Player(world, map)
const game = new Phaser.Game({
  parent: 'game',
  scene: new WorldScene(world, map, player),
  scale: { mode: Phaser.Scale.RESIZE },
  backgroundColor: '#24483a',
  pixelArt: true,
})
Object.assign(window, { map, player, game }) // for the browser's console
show('Gather logs, and fence out the slimes!')

function show(status: string) {
  hud.render(<Hud world={world} status={status} build={build} />)
}

async function build() {
  show(await player.build() ? 'Your fence stays, even if the server restarts.' : 'You have the wood back.')
}
