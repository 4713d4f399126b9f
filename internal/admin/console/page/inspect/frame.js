import { inOrder } from '../format.js'
import { Freshness } from '../freshness.js'
import { h, html } from '../lib/preact.js'
import { spacer } from '../parts.js'
import { here, noInspector } from '../route.js'

/** @import { Content } from '../lib/preact.js' */

/** The head of the inspector. @type {(name: string, ...tags: Content[]) => Content} */
export const heading = (name, ...tags) => [html`<header class="row">
  <h2 class="cut">${inOrder(name)}</h2>${tags}${spacer()}
  <a class="button quiet" href=${here({ ...noInspector, why: '' })} aria-label="Close" title="Close (Esc)">✕</a>
</header>`, h(Freshness, {})]

/** @type {(...content: Content[]) => Content} */
export const buttons = (...content) => html`<div class="row wrap">${content}</div>`

/** @type {(label: string, href: string) => Content} */
export const linkButton = (label, href) => html`<a class="button" href=${href}>${label}</a>`
