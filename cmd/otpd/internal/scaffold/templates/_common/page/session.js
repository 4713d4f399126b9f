// Connects a page to its game, and keeps the player informed. A page needs only this file and session.css:
//
//   const world = await join({ enter: async world => world.follow(await world.own('Avatar')), say: showStatus })
//   accountButton.onclick = openAccount
//
// While there is no session, the page is hidden, gets no keys, and says why. A link to ?player=next opens another
// player. The server hears of a sign-up through OnAccountRenamed. The dialog has the class "panel", and the first
// choice among buttons has the class "main", for your style sheet.

import { connect, ServerError } from './otpd.js'
import { askToSignIn, offerAccount } from './account.js'
import { cover, isPlaying, reload, uncover } from './curtain.js'
import { fitsToken, isRefusal, logIn, server } from './login.js'

export { openAccount } from './account.js'
export { isPlaying }

/** @typedef {import('./login.js').World} World */

/**
 * @typedef {object} Page
 * @property {(world: World) => Promise<unknown>} enter opens what the player sees, after each login.
 * @property {(text: string) => void} say shows an operator's notice, or why a request has failed that the page does
 *   not catch.
 * @property {(world: World) => boolean} [hasProgress] says whether the player has anything to lose. A guest who has is
 *   asked before signing in to another account. Without it, every guest is asked.
 * @property {import('./otpd.js').Schema<import('../gen/game').Game>} [schema] comes from the server by default.
 */

const loggedInElsewhere = 100 // the reason of a ServerError

/** @returns {Promise<never>} */
const never = () => new Promise(() => {})

/**
 * Resolves when the player is in the game. If that fails, the player is told why, and it never resolves.
 * @param {Page} page
 * @returns {Promise<World>}
 */
export async function join({ enter, say, hasProgress, schema }) {
  let isConnected = true, isEntering = false, hasLoggedIn = false
  let update = () => {} // the first login only says "Connecting…"

  addEventListener('unhandledrejection', event => isPlaying() && say(explain(event.reason)))

  const world = await connect(server, schema, {
    async login(world) {
      hasLoggedIn = isEntering = true
      update()
      await logIn(world)
      await enter(world)
      isEntering = false
      update()
    },
    connected(yes) {
      isConnected = yes
      update()
    },
  }).catch(error => {
    ended(error)
    return never()
  })

  if (!hasLoggedIn && !await fitsToken(world)) {
    reload(world)
    return never()
  }

  Object.assign(window, { world }) // for the browser's console
  world.on('Auth', { Notice: (_, text) => say(text) }) // from otpd say
  offerAccount(world, () => hasProgress?.(world) ?? true)

  update = () => (isConnected && !isEntering ? uncover() : cover('The connection is lost. Reconnecting…'))
  update()
  world.closed.then(why => {
    update = () => {}
    ended(why)
  })
  return world
}

/**
 * Returns what to tell the player about an error. Its message is for you, and may name a field or a session.
 * @param {unknown} error
 */
export function explain(error) {
  return error instanceof ServerError ? error.forPlayer : 'That did not work.'
}

/**
 * Says why no other session follows.
 * @param {unknown} error
 */
function ended(error) {
  console.warn(error)

  if (!(error instanceof ServerError)) {
    cover('The game cannot be started.', { 'Try again': () => reload() })
  } else if (isRefusal(error) && error.message.includes('banned')) {
    askToSignIn(error.forPlayer, { 'Try again': () => reload() }) // a ban may end
  } else if (isRefusal(error)) {
    askToSignIn('You were signed out. Please sign in again.')
  } else {
    cover(error.forPlayer, { [error.reason === loggedInElsewhere ? 'Play here' : 'Try again']: () => reload() })
  }
}
