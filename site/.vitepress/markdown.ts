// The pages are written for GitHub. These rules make VitePress read them the same way.

import type { MarkdownEnv, MarkdownRenderer } from 'vitepress'

/** Returns the anchor that GitHub gives a heading. */
export function slugify(heading: string): string {
  return heading.toLowerCase().replace(/[^\p{L}\p{N}\- _]/gu, '').replaceAll(' ', '-')
}

/** @param resolve returns where a link on a page leads. */
export function likeGitHub(md: MarkdownRenderer, resolve: (page: string, href: string) => string): void {
  // HTML is off, so that "<T>" is text. Comments would then be text, too.
  md.core.ruler.before('block', 'comments', state => {
    state.src = state.src.replace(/<!-- [\w -]+ -->/g, '')
  })

  md.core.ruler.push('links', state => {
    const { relativePath } = state.env as MarkdownEnv
    for (const token of state.tokens.flatMap(block => block.children ?? [])) {
      const href = token.type === 'link_open' && token.attrGet('href')
      if (href) token.attrSet('href', resolve(relativePath, href))
    }
  })

  // Vue would take "{{" in code for a template.
  md.renderer.rules.code_inline = (tokens, i) => `<code v-pre>${md.utils.escapeHtml(tokens[i]?.content ?? '')}</code>`
}
