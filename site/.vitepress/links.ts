// The pages link to each other, and to source files, by relative paths. On the site, the latter lead to the repository.

import { existsSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'

export const repository = 'https://github.com/otpd/otpd'

/** A folder's README is its index on the site. */
export function withIndex(path: string): string {
  return path.replace(/(^|\/)README\.md$/, '$1index.md')
}

export class Links {
  /** The links that have named a file which the project does not have. */
  readonly missing = new Set<string>()

  /** @param root the checkout. @param pages the folder with those of its files that the site has. */
  constructor(private root: string, readonly pages: string) {}

  /** Returns where a link on a page leads: a path from the top of the site, or a URL. */
  onSite(page: string, href: string): string {
    return this.resolve(page, href, path => `/${withIndex(path)}`)
  }

  /** The same for the Markdown files that are served beside the site, which keep their names. */
  inMarkdown(page: string, href: string, base: string): string {
    return this.resolve(page, href, path => base + path)
  }

  private resolve(page: string, href: string, toPage: (path: string) => string): string {
    if (/^([a-z]+:|#)/.test(href)) return href

    const [file = '', anchor] = href.split('#')
    const path = posix.join(posix.dirname(page), file)
    const hash = anchor ? `#${anchor}` : ''
    if (path.endsWith('.md') && existsSync(join(this.pages, path))) return toPage(path) + hash

    const found = statSync(join(this.root, path), { throwIfNoEntry: false })
    if (!found) this.missing.add(`${page}: ${href}`)
    return `${repository}/${found?.isDirectory() ? 'tree' : 'blob'}/main/${path}${hash}`
  }
}
