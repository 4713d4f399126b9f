// An OpenID Connect provider on loopback, at which anybody signs in with any name. It prints its URL, reads the
// redirect URI of its client "game" from standard input, prints "ready", and ends with its input.
// With OPENID_LIKE_GOOGLE, its code flow needs a client secret, and it allows response_type=id_token.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createInterface } from 'node:readline'
import Provider from 'oidc-provider'

const server = createServer().listen(0, '127.0.0.1')
await once(server, 'listening')
const issuer = `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}`
console.log(issuer)

const input = createInterface({ input: process.stdin }).on('close', () => process.exit())
const [redirect] = await once(input, 'line')

/** @type {import('oidc-provider').Configuration} */
const likeGoogle = {
  clientAuthMethods: ['client_secret_basic', 'client_secret_post'],
  clients: [{
    client_id: 'game',
    client_secret: 'which no page knows',
    redirect_uris: [redirect],
    response_types: ['code', 'id_token'],
    grant_types: ['authorization_code', 'implicit'],
  }],
}

const provider = new Provider(issuer, {
  clients: [{ client_id: 'game', redirect_uris: [redirect], token_endpoint_auth_method: 'none' }],
  clientBasedCORS: (_, origin) => origin === new URL(redirect).origin,
  ...(process.env.OPENID_LIKE_GOOGLE ? likeGoogle : {}),

  // The package's own pages load fonts from the internet.
  features: { devInteractions: { enabled: false } },
  renderError(context, error) {
    context.body = error
  },
})

// Like Google, allow a redirect URI on loopback without TLS.
const schema = /** @type {any} */ (provider.Client).Schema.prototype
const { invalidate } = schema
schema.invalidate = function (/** @type {string} */ message, /** @type {string} */ code) {
  if (code !== 'implicit-force-https') invalidate.call(this, message, code)
}

const serveProtocol = provider.callback()

server.on('request', async (request, response) => {
  const url = new URL(request.url ?? '', issuer)
  if (!url.pathname.startsWith('/interaction/')) {
    await serveProtocol(request, response)
    return
  }

  const accountId = url.searchParams.get('login')
  if (!accountId) {
    response.setHeader('Content-Type', 'text/html')
    response.end('<link rel="icon" href="data:,"><form><input name="login"><button>Continue</button></form>')
    return
  }

  const grant = new provider.Grant({ accountId, clientId: 'game' })
  grant.addOIDCScope('openid')
  const consent = { grantId: await grant.save() }
  await provider.interactionFinished(request, response, { login: { accountId }, consent })
})
console.log('ready')
