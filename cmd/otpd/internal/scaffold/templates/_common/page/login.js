// Players begin as guests. A token in the browser brings them back to the same account.

import { connect, ServerError } from './otpd.js'

/** @typedef {import('./otpd.js').World<import('../gen/game').Game>} World */

/** The game's address: the folder of this page, which a proxy may serve below a path. */
export const server = new URL('.', document.baseURI).href

const tokenKey = 'mygame' + await choosePlayer()
const nameKey = tokenKey + ' name'
const deviceKey = tokenKey + ' device' // the server's name for the token, by which it is revoked

const denied = 11 // the code of a ServerError
const guestDevice = 'guest' // that of the tokens that Auth.Guest makes

/** @type {unknown} */
let refusal

/** The name of the account that this browser has a token for, or ''. */
export const accountName = () => load(nameKey)

export const isGuest = () => accountName().startsWith('guest#')

/** Whether logIn has failed because the token has expired or was revoked, or the account is banned. */
export const isRefusal = (/** @type {unknown} */ error) => error === refusal

/**
 * Runs at the start of each session. If the token is refused, the player decides what happens next.
 * @param {World} world
 */
export async function logIn(world) {
  const secret = load(tokenKey)
  const { Token, Identity } = await world.Auth.Guest({ Secret: secret }).catch(error => {
    if (error instanceof ServerError && error.code === denied) refusal = error
    throw error
  })

  if (Token.Secret !== secret) save(deviceKey, guestDevice)
  save(tokenKey, Token.Secret)
  save(nameKey, Identity.Name)
}

/**
 * A reload resumes the session of the page before, without a login. This reports whether the token still belongs to it.
 * @param {World} world
 */
export async function fitsToken(world) {
  if (!load(tokenKey)) return false
  return logIn(world).then(() => true, error => !isRefusal(error))
}

/**
 * Turns the guest into an account, which keeps everything.
 * @param {World} world
 * @param {{ Name: string, Password: string }} login
 */
export async function signUp(world, login) {
  const { Name } = await world.Auth.SignUp(login)
  save(nameKey, Name)
}

/**
 * Stores a token for an account, with which the next page logs in. A session never changes its account.
 * @param {{ Name: string, Password: string }} login
 */
export async function signIn(login) {
  const other = await connect(server)
  try {
    const device = 'browser ' + randomWord()
    const { Name } = await other.Auth.SignIn(login)
    const { Secret } = await other.Auth.Token({ Device: device })

    save(tokenKey, Secret)
    save(nameKey, Name)
    save(deviceKey, device)
  } finally {
    other.close()
  }
}

/**
 * Revokes this browser's token. The account stays signed in on other devices.
 * @param {World} world
 */
export async function signOut(world) {
  await world.Auth.Revoke({ Device: load(deviceKey) || guestDevice })
  forgetToken()
}

/** The next page starts as a new guest. */
export function forgetToken() {
  for (const key of [tokenKey, nameKey, deviceKey]) save(key, '')
}

/** Each ?player= in the address has a token of its own. ?player=next becomes the lowest number that no tab uses. */
async function choosePlayer() {
  const url = new URL(location.href)
  let player = url.searchParams.get('player') ?? ''

  if (player === 'next') {
    player = await freePlayer().catch(randomWord) // a page without HTTPS has no locks, except on localhost
    url.searchParams.set('player', player)
    history.replaceState(history.state, '', url)
  } else if (player) {
    navigator.locks?.request('mygame' + player, holdUntilClosed).catch(() => {})
  }
  return player
}

async function freePlayer() {
  for (let number = 2; ; number++) {
    const isFree = await new Promise((resolve, reject) => {
      navigator.locks.request('mygame' + number, { ifAvailable: true }, lock => {
        resolve(Boolean(lock))
        return lock && holdUntilClosed()
      }).catch(reject)
    })
    if (isFree) return String(number)
  }
}

function holdUntilClosed() {
  return new Promise(() => {})
}

function randomWord() {
  return crypto.getRandomValues(new Uint32Array(1))[0].toString(36)
}

/**
 * A frame on a game portal may have no localStorage. Values then stay with the tab, and survive a reload.
 * @param {string} key
 * @returns {string}
 */
function load(key) {
  try {
    return localStorage.getItem(key) ?? history.state?.[key] ?? ''
  } catch {
    return history.state?.[key] ?? ''
  }
}

/** @param {string} key @param {string} value */
function save(key, value) {
  try {
    localStorage.setItem(key, value)
  } catch {
    history.replaceState({ ...history.state, [key]: value }, '')
  }
}
