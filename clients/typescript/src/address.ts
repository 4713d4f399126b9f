// The addresses of servers. Inside the library an address is an http: or https: URL that ends with a slash.

/** How long a request for one of the server's JSON files may take, in milliseconds. */
const fetchTimeout = 10000

/** Splits a list with commas. A comma in the query of a single URL separates nothing. */
export function split(list: string | URL | readonly string[]): string[] {
  const all = Array.isArray(list) ? list : String(list).replace(/[?#].*/, '').split(',')
  const named = all.map(s => s.trim()).filter(s => s || all.length === 1)
  if (!named.length) throw new TypeError('The list of server addresses is empty.')
  return named
}

/** Normalizes what a game calls a server: a URL, `host:port`, or a path on the page's own host. */
export function address(text: string): string {
  const page = globalThis.location as Location | undefined
  let full = text.replace(/^ws(s?:\/\/)/i, 'http$1')
  if (!/^[^/]*:\/\//.test(full) && /^(localhost|[\w-]+[.:]|\[)/.test(full)) {
    // Only a development server has no certificate, and it serves only its own machine.
    const local = /^(localhost|127\.[\d.]+|\[::1])([:/]|$)/.test(full) && page?.protocol !== 'https:'
    full = `${local ? 'http' : 'https'}://${full}`
  }
  try {
    const { protocol, host, pathname } = new URL(full, page?.href)
    // A file is not part of the path: /agent redirects to client.json, and a page may pass its own URL.
    if (/^https?:$/.test(protocol)) return `${protocol}//${host}${pathname.replace(/[^/]*\.(json|html?|php)$/, '').replace(/\/?$/, '/')}`
  } catch {
    // reported below
  }
  throw new TypeError(`"${text}" is not a server address. Use one such as https://play.example.com:7198.`)
}

/** Resolves an address that the server at `base` has named. A `host:port` keeps the scheme and the path of `base`. */
export function beside(base: string, to: string): string {
  const { protocol, pathname } = new URL(base)
  return address(to.includes('/') ? new URL(to, base).href : `${protocol}//${to}${pathname}`)
}

/** Fetches one of the JSON files that a daemon serves. The error has the HTTP `status` if the server answered. */
export async function fetchJSON(base: string, name: string, signal = AbortSignal.timeout(fetchTimeout)): Promise<any> {
  let status = 0
  try {
    const answer = await fetch(base + name, { signal })
    status = answer.status
    return await (answer.ok ? answer.json() : Promise.reject(await answer.text()))
  } catch (cause) {
    const text = status ? `The answer from ${base}${name} (status ${status}) is not that of a running otpd.` : `The server at ${base} does not answer.`
    throw Object.assign(new Error(text, { cause }), { status })
  }
}

/** Asks a daemon for the addresses of its cluster. There are none if it does not tell. */
export async function cluster(base: string): Promise<string[]> {
  try {
    return (await fetchJSON(base, 'agents')).map((to: string) => beside(base, to))
  } catch {
    return []
  }
}

/** Returns a copy in random order, which spreads players over the servers. */
export function shuffled(all: string[]): string[] {
  return all.map(url => [Math.random(), url] as const).sort(([a], [b]) => a - b).map(([, url]) => url)
}
