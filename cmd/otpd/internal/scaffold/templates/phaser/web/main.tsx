// Connects to the server, and starts Phaser and the HUD.

import { connect } from '@otpd/client'
import { loadMap } from '@otpd/client/tiled'
import Phaser from 'phaser'
import { createRoot } from 'react-dom/client'
import { schema } from '../gen/game'
import { AccountDialog } from './account'
import { Hud } from './hud'
import { isRefusal, logIn, server } from './login'
import { Player } from './player'
import { WorldScene } from './scene'

const mapPath = 'maps/village.tmx' // as in world.go
const hud = createRoot(document.querySelector('#hud')!)
let show = showOnly

function showOnly(status: string) {
  hud.render(<header><div id="status" className="panel" role="status">{status}</div></header>)
}

/** Plays until the world is closed for good, and returns why. */
async function play(): Promise<Error> {
  const map = await loadMap(mapPath)
  const world = await connect(server, schema, {
    async login(world) {
      await logIn(world)
      await world.follow(await world.own('Avatar'))
    },
    connected: yes => show(yes ? 'Connected' : 'Reconnecting…'),
  })

  const player = new Player(world, map)
  const game = new Phaser.Game({
    parent: 'game',
    scene: new WorldScene(world, map, player),
    scale: { mode: Phaser.Scale.RESIZE },
    backgroundColor: '#24483a',
    pixelArt: true,
  })
  Object.assign(window, { world, map, player, game }) // for the browser's console

  const build = () => player.build().then(
    built => show(built ? 'Your fence stays, even if the server restarts.' : 'You have the wood back.'),
    error => show(error.message),
  )
  show = status => hud.render(<Hud world={world} status={status} build={build} />)
  show('Gather logs, and fence out the slimes!')
  world.on('Auth', { Notice: (_, text) => show(text) }) // from otpd say

  return world.closed
}

function ended(error: Error) {
  show = () => {}
  if (isRefusal(error)) {
    hud.render(<AccountDialog advice={`Please sign in again: ${error.message}`} onClose={() => location.reload()} />)
  } else {
    showOnly(error.message)
  }
}

play().then(ended, ended)
