// Connects, and shows either the lobby or a match.

import { connect } from './otpd.js'
import { $, askToSignIn, offerAccount } from './account.js'
import * as draw from './draw.js'
import { setUpLobby, showLobby } from './lobby.js'
import { isRefusal, logIn, server } from './login.js'
import { setUpMatch, showMatch } from './match.js'

let statusTimer = 0

/** Shows a text for some seconds, or without them until the next one. @param {string} text */
function say(text, seconds = 0) {
  $('#status').textContent = text
  clearTimeout(statusTimer)
  if (seconds) statusTimer = setTimeout(() => say(''), seconds * 1000)
}
onunhandledrejection = e => say(e.reason.message, 4) // such as the error of a handler

/** @param {Error} error */
function ended(error) {
  say(error.message)
  if (isRefusal(error)) askToSignIn(error)
}

// The server sends the schema. The type is for your editor.
const schema = /** @type {import('./otpd.js').Schema<import('../gen/game').Game> | null} */ (null)

const world = await connect(server, schema, {
  async login(world) {
    await logIn(world)
    await world.follow(await world.own('Player')) // shows the other members of the party
  },
  connected: yes => say(yes ? '' : 'Reconnecting…'),
}).catch(error => {
  ended(error)
  // Nothing below runs: the page reloads when the player has signed in.
  return /** @type {Promise<never>} */ (new Promise(() => {}))
})
Object.assign(window, { world }) // for the browser's console
world.closed.then(ended)
world.on('Auth', { Notice(_, text) { say(text, 15) } }) // from otpd say

offerAccount(world)
setUpLobby(world)
setUpMatch(world)
say('')

// Each frame shows what the fields say. So a reload or a new login needs no code of its own.
requestAnimationFrame(function frame() {
  requestAnimationFrame(frame)
  const me = world.all('Player').find(p => p.owned)
  const match = world.all('Match').find(m => m.id === me?.Match)

  $('#lobby').hidden = Boolean(match)
  $('#match').hidden = !match
  draw.backdrop()
  if (me && match) showMatch(world, me, match)
  else if (me) showLobby(world, me)
})
