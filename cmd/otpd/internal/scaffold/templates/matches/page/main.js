// Connects, and shows either the lobby or a match.

import { isBusy } from './actions.js'
import * as draw from './draw.js'
import { setUpLobby, showLobby } from './lobby.js'
import { setUpMatch, showMatch } from './match.js'
import { newsFor } from './news.js'
import { isPlaying, join, openAccount } from './session.js'
import { $, say, showText } from './show.js'

const world = await join({
  enter: async world => world.follow(await world.own('Player')), // shows the other members of the party
  say,
  hasProgress: world => world.all('Player').some(p => p.owned && p.LastPlayed !== ''),
})

$('#account').onclick = openAccount
setUpLobby(world)
setUpMatch(world)

// A match that begins must not be covered.
world.on('Match', { enter: () => document.querySelector('dialog')?.close() })

let nextCheck = 0

/** The player has a match that is not in view. It may be on its way, or gone. @param {import('./actions.js').Me} me */
function checkMatch(me) {
  if (performance.now() < nextCheck) return
  nextCheck = performance.now() + 1000
  me.CheckMatch({}).catch(console.warn)
}

// Each frame shows what the fields say. So a reload or a new login needs no code of its own.
requestAnimationFrame(function frame() {
  requestAnimationFrame(frame)
  const members = world.all('Player')
  const me = /** @type {import('./actions.js').Me | undefined} */ (members.find(p => p.owned))
  if (!me || !isPlaying()) return

  const match = world.all('Match').find(m => m.id === me.Match)
  if (me.Match && !match) checkMatch(me)
  if (!isBusy()) showText('#news', newsFor(me, members.length > 1))

  $('#lobby').hidden = Boolean(match)
  $('#match').hidden = !match
  draw.backdrop()
  if (match) showMatch(world, me, match)
  else showLobby(world, me)
})
