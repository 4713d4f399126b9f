// llms.txt (https://llmstxt.org) is the table of contents for coding agents. It links to the pages as Markdown.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Group } from './contents'
import type { Links } from './links'

interface Manual {
  description: string
  base: string
  contents: Group[]
  links: Links
}

/** Writes llms.txt and the Markdown of all pages into a built site. */
export function writeLLMs(site: string, { description, base, contents, links }: Manual): void {
  const lines = [
    '# otpd',
    '',
    `> ${description}.`,
    '',
    `Start with the [overview](${base}README.md). In these pages, an "AI" is a game's server process.`,
  ]
  for (const { title, entries } of contents) {
    lines.push('', `## ${title}`, '')
    for (const { name, href, about } of entries) {
      lines.push(`- [${name}](${links.inMarkdown('docs/README.md', href, base)}): ${about}`)
    }
  }
  writeFileSync(join(site, 'llms.txt'), `${lines.join('\n')}\n`)

  for (const page of readdirSync(links.pages, { recursive: true, encoding: 'utf8' })) {
    if (!page.endsWith('.md')) continue

    // Code comes first in the pattern, so that Go's "Find[Hero](repo)" is not taken for a link.
    const text = readFileSync(join(links.pages, page), 'utf8').replace(
      /```[^]*?```|`[^`\n]*`|\]\(([^)\s]+)\)/g,
      (match, href?: string) => (href ? `](${links.inMarkdown(page, href, base)})` : match),
    )
    mkdirSync(dirname(join(site, page)), { recursive: true })
    writeFileSync(join(site, page), text)
  }
}
