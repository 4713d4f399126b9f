// Players begin as guests. A token in the browser brings them back to the same account.

import { connect, ServerError } from './otpd.js'

/** @typedef {import('./otpd.js').World<import('../gen/game').Game>} World */

/** The game's address: the folder of this page, which a proxy may serve below a path. */
export const server = new URL('.', document.baseURI).href

const key = 'mygame' + (new URLSearchParams(location.search).get('player') ?? '')
const denied = 11 // the code of a ServerError

/**
 * Runs at the start of each session. If the token is refused, the player decides what happens next.
 * @param {World} world
 */
export async function logIn(world) {
  const { Token } = await world.Auth.Guest({ Secret: loadToken() })
  saveToken(Token.Secret)
}

/**
 * Whether logIn has failed because the token has expired or was revoked, or the account is banned.
 * @param {unknown} error
 */
export function isRefusal(error) {
  return error instanceof ServerError && error.code === denied
}

/**
 * Stores a token for an account, with which the next page logs in. A session never changes its account.
 * @param {{ Name: string, Password: string }} login
 */
export async function signIn(login) {
  const other = await connect(server)
  try {
    await other.Auth.SignIn(login)
    const { Secret } = await other.Auth.Token({ Device: 'browser' })
    saveToken(Secret)
  } finally {
    other.close()
  }
}

export function startAsGuest() {
  saveToken('')
  location.reload()
}

// A frame on a game portal may have no localStorage. The token then stays with the tab, and survives a reload.
function loadToken() {
  try {
    return localStorage.getItem(key) ?? history.state?.token ?? ''
  } catch {
    return history.state?.token ?? ''
  }
}

/** @param {string} token */
function saveToken(token) {
  try {
    localStorage.setItem(key, token)
  } catch {
    history.replaceState({ ...history.state, token }, '')
  }
}
