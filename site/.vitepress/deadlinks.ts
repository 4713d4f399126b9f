import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the links within a built site that lead to no file, or to no element of their page. */
export function deadLinks(site: string, base: string): string[] {
  const pages = new Map<string, string>()
  for (const name of readdirSync(site, { recursive: true, encoding: 'utf8' })) {
    if (name.endsWith('.html')) pages.set(name, readFileSync(join(site, name), 'utf8'))
  }

  const origin = 'https://site.invalid'
  const dead = new Set<string>()
  for (const [name, html] of pages) {
    for (const [, href = ''] of html.matchAll(/<a [^>]*?href="([^"]*)"/g)) {
      const url = new URL(href, origin + base + name)
      if (url.origin !== origin) continue

      const target = decodeURIComponent(url.pathname).replace(/\/$/, '/index.html').slice(base.length)
      const anchor = decodeURIComponent(url.hash.slice(1))
      const found = anchor ? pages.get(target)?.includes(` id="${anchor}"`) : existsSync(join(site, target))
      if (!found) dead.add(`${name}: ${href}`)
    }
  }
  return [...dead]
}
