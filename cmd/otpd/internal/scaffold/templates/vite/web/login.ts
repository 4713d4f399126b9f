// Players begin as guests. A token in the browser brings them back to the same account.

import { connect, ServerError, type World } from '@otpd/client'
import { Code, schema, type Game } from '../gen/game'

/** The server is where the page came from, also below a path of a proxy. */
export const server = new URL('.', document.baseURI).href

const key = 'mygame' + (new URLSearchParams(location.search).get('player') ?? '')

/** Runs at the start of each session. If the token is refused, the player decides what happens next. */
export async function logIn(world: World<Game>) {
  const { Token } = await world.Auth.Guest({ Secret: loadToken() })
  saveToken(Token.Secret)
}

/** Whether logIn has failed because the token has expired or was revoked, or the account is banned. */
export function isRefusal(error: unknown) {
  return error instanceof ServerError && error.code === Code.Denied
}

/** Stores a token for an account, with which the next page logs in. A session never changes its account. */
export async function signIn(login: { Name: string; Password: string }) {
  const other = await connect(server, schema)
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
function loadToken(): string {
  try {
    return localStorage.getItem(key) ?? history.state?.token ?? ''
  } catch {
    return history.state?.token ?? ''
  }
}

function saveToken(token: string) {
  try {
    localStorage.setItem(key, token)
  } catch {
    history.replaceState({ ...history.state, token }, '')
  }
}
