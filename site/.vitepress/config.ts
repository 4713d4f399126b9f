// The website is the project's Markdown, as GitHub shows it. scripts/site.sh copies the pages to the folder pages.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { defineConfig } from 'vitepress'
import { readContents } from './contents'
import { deadLinks } from './deadlinks'
import { Links, repository, withIndex } from './links'
import { writeLLMs } from './llms'
import { likeGitHub, slugify } from './markdown'

const root = process.env.OTPD_ROOT
if (!root) throw new Error('OTPD_ROOT is not set: build the site with make site')

const description = 'A game server for persistent online worlds, in Go'
const base = process.env.SITE_BASE || '/'
const links = new Links(root, 'pages')
const contents = readContents(readFileSync(join('pages', 'docs/README.md'), 'utf8'))

/**
 * Weighs a hit of the search, so that newcomers find the tutorial before the pages for maintainers. VitePress sends
 * this function to the browser as text, so it must not use anything outside of itself.
 */
function rank(url: string): number {
  if (/CHANGELOG|ARCHITECTURE|\/development\//.test(url)) return 0.3
  return url.includes('/tutorial') ? 3 : 1
}

export default defineConfig({
  title: 'otpd',
  description,
  base,
  srcDir: 'pages',
  rewrites: withIndex,
  head: [
    ['link', { rel: 'icon', href: 'data:,' }],
    ['style', {}, '.vp-doc table :is(th, td) { padding: 6px 8px }'], // so that wide tables fit
  ],
  vite: { build: { chunkSizeWarningLimit: 2000 } }, // the search index, which is fetched at the first search

  markdown: {
    html: false,
    attrs: { disable: true },
    anchor: { slugify },
    languageAlias: { caddyfile: 'nginx' }, // the nearest that the highlighter knows
    config: md => likeGitHub(md, (page, href) => links.onSite(page, href)),
  },

  themeConfig: {
    search: {
      provider: 'local',
      options: { detailedView: true, miniSearch: { searchOptions: { boostDocument: rank } } },
    },
    outline: [2, 3],
    nav: [
      { text: 'Tutorial', link: '/docs/games/tutorial' },
      { text: 'Manual', link: '/docs/' },
      { text: 'Changelog', link: '/CHANGELOG' },
      { text: 'Source', link: repository },
    ],
    sidebar: contents.map(({ title, entries }) => ({
      text: title,
      collapsed: false,
      items: entries.map(({ name, href }) => ({ text: name, link: links.onSite('docs/README.md', href) })),
    })),
  },

  // VitePress finds links to missing pages. This also finds those to missing headings and source files.
  buildEnd({ outDir }) {
    const dead = [...links.missing, ...deadLinks(outDir, base)]
    if (dead.length > 0) throw new Error(`dead links:\n${dead.join('\n')}`)

    writeLLMs(outDir, { description, base, contents, links })
  },
})
