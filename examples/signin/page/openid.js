// Gets an ID token without a client secret: by the code flow with PKCE (RFC 7636), or else directly, as Google allows.
// Nothing here is special to otpd, and a provider's own library does as well, if it takes a nonce.

const here = new URL('.', location.href).href

/** @type {(url: string, request?: RequestInit) => Promise<any>} */
async function fetchJSON(url, request) {
  const answer = await fetch(url, request)
  if (!answer.ok) throw new Error(`${url} has answered with status ${answer.status}.`)
  return answer.json()
}

/** @returns {Promise<{client: string, flow: string, authorization_endpoint: string, token_endpoint: string}>} */
async function discover() {
  const { issuer, client, responseType } = await fetchJSON('provider')
  const provider = await fetchJSON(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`)

  const needsSecret = !provider.token_endpoint_auth_methods_supported?.includes('none')
  const direct = needsSecret && provider.response_types_supported?.includes('id_token')
  return { ...provider, client, flow: responseType || (direct ? 'id_token' : 'code') }
}

/** @param {Uint8Array} bytes */
const base64url = bytes =>
  btoa(String.fromCharCode(...bytes)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')

const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)))

/** Leaves this page for the provider's, which then loads this one again. @param {string} nonce */
export async function visitProvider(nonce) {
  const provider = await discover()
  const visit = { state: random(), verifier: random() }
  sessionStorage.setItem('visit', JSON.stringify(visit))

  const challenge = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(visit.verifier))
  const pkce = { code_challenge: base64url(new Uint8Array(challenge)), code_challenge_method: 'S256' }
  const parameters = {
    client_id: provider.client,
    redirect_uri: here,
    response_type: provider.flow,
    scope: 'openid',
    nonce,
    state: visit.state,
    ...(provider.flow === 'code' ? pkce : {}),
  }

  const url = new URL(provider.authorization_endpoint)
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value)
  location.assign(url)
}

/** @returns {Promise<string | undefined>} the ID token, if the player has just come back from the provider */
export async function returnedToken() {
  const answer = new URLSearchParams(`${location.search}&${location.hash.slice(1)}`)
  const visit = JSON.parse(sessionStorage.getItem('visit') ?? 'null')
  if (!visit || answer.get('state') !== visit.state) return undefined

  sessionStorage.removeItem('visit')
  history.replaceState(null, '', here)
  const token = answer.get('id_token')
  if (token) return token

  const code = answer.get('code')
  if (!code) throw new Error(`The provider has refused: ${answer.get('error')}`)

  const provider = await discover()
  const body = new URLSearchParams({
    grant_type: 'authorization_code',
    client_id: provider.client,
    redirect_uri: here,
    code,
    code_verifier: visit.verifier,
  })
  return (await fetchJSON(provider.token_endpoint, { method: 'POST', body })).id_token
}
