import { returnedToken, visitProvider } from './openid.js'
import { ServerError, connect } from './otpd.js'

/** @typedef {{Issuer: string, Text: string}} Ticket */

const server = new URL('.', location.href).href
const codeDenied = 11, codeUnique = 12

/** @param {string} id */
const element = id => /** @type {HTMLElement} */ (document.getElementById(id))

/** @type {(status: string, actions: Record<string, () => Promise<unknown>>) => void} */
function show(status, actions) {
  element('status').textContent = status
  element('actions').replaceChildren(...Object.entries(actions).map(([label, action]) =>
    Object.assign(document.createElement('button'), { textContent: label, onclick: () => action().catch(fail) })))
}

/** @param {Error} error */
const fail = error => show(error.message, { Back: async () => location.reload() })

// Each session logs in by otpd's own token, since an ID token soon expires.
const world = await connect(server, null, {
  async login(session) {
    const { Identity, Token } = await session.Auth.Guest({ Secret: localStorage.token ?? '' })
    localStorage.token = Token.Secret
    sessionStorage.account = Identity.Name // a reloaded page continues its session, without a login
  },
}).catch(error => {
  if (error instanceof ServerError && error.code === codeDenied) show(error.message, { 'Start as a guest': startAsGuest })
  else fail(error)
  throw error
})
element('name').textContent = sessionStorage.account

/** As a guest, the player can sign in, and switch back to the old account. */
async function startAsGuest() {
  localStorage.removeItem('token')
  location.reload()
}

async function showLogins() {
  const [login] = (await world.Logins.List({})).External
  if (!login) {
    show('Only this browser can log in to your account.', { 'Sign in': signIn })
    return
  }

  const { Issuer, Subject } = login
  show(`Signed in as ${Subject}.`, {
    Unlink: () => world.Logins.Unlink({ Issuer, Subject, Password: '' }).then(showLogins),
  })
}

async function signIn() {
  const nonce = await world.Logins.Nonce({ Secret: '' })
  sessionStorage.nonce = nonce.Secret
  await visitProvider(nonce.Value)
}

/** @type {(Ticket: Ticket, Choice: string) => Promise<void>} */
async function link(Ticket, Choice) {
  try {
    await world.Logins.Nonce({ Secret: sessionStorage.nonce })
    await world.Logins.Link({ Ticket, Password: '', Choice })
    await showLogins()
  } catch (error) {
    if (!(error instanceof ServerError) || error.code !== codeUnique) throw error

    show('You already have another account.', {
      'Play that one': () => switchAccount(Ticket),
      'Keep this one': () => link(Ticket, 'move'),
    })
  }
}

/** A session keeps its account, so the other account takes a new session. @param {Ticket} ticket */
async function switchAccount(ticket) {
  const other = await connect(server, null, {
    async login(session) {
      await session.Logins.Nonce({ Secret: sessionStorage.nonce })
      await session.Auth.Enter(ticket)
      localStorage.token = (await session.Auth.Token({ Device: 'browser' })).Secret
    },
  })

  // Otherwise the next page would continue one of these sessions.
  other.close()
  world.close()
  location.reload()
}

await returnedToken().then(Text => Text ? link({ Issuer: 'openid', Text }, '') : showLogins()).catch(fail)
