// An OpenID Connect provider on loopback, at which anybody signs in with any name. It prints its URL, reads the
// redirect URI of its client "game" from standard input, prints "ready", and ends with its input.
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

const provider = new Provider(issuer, {
  clients: [{ client_id: 'game', redirect_uris: [redirect], token_endpoint_auth_method: 'none' }],
  clientBasedCORS: (_, origin) => origin === new URL(redirect).origin,

  // The package's own pages load fonts from the internet.
  features: { devInteractions: { enabled: false } },
  renderError(context, error) {
    context.body = error
  },
})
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
