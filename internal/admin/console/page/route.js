// The address after # is the whole state of the page, so every view has a link: #/map?object=ID&eyes=SESSION.
import { signal } from './signal.js'

/** @typedef {{view: string, params: Record<string, string | undefined>}} Route */
/** @typedef {Record<string, string | number | undefined>} Changes An empty value removes a parameter. */

/** The parameters that say what the inspector shows. */
export const noInspector = { object: '', session: '', account: '', place: '' }

/** @returns {Route} */
function parse() {
  const [, view, query] = /^#\/([a-z]*)\??(.*)$/s.exec(location.hash) ?? []
  return { view: view || 'map', params: Object.fromEntries(new URLSearchParams(query)) }
}

export const route = signal(parse())
addEventListener('hashchange', () => route.set(parse()))

/**
 * Returns the link to a view.
 * @param {string} view
 * @param {Changes} [params]
 */
export function link(view, params = {}) {
  const query = new URLSearchParams()
  for (const [name, value] of Object.entries(params)) {
    if (value !== undefined && value !== '') query.set(name, String(value))
  }
  return `#/${view}${query.size ? '?' : ''}${query}`
}

/**
 * Returns the link to the current view with some parameters changed.
 * @param {Changes} changes
 */
export const here = changes => link(route.value.view, { ...route.value.params, ...changes })

/**
 * Returns the link that shows something in the inspector, beside the current view.
 * @param {keyof typeof noInspector} kind
 * @param {string} id
 */
export const inspect = (kind, id) => here({ ...noInspector, [kind]: id })

/** @param {string} href */
export function go(href) {
  location.hash = href
  route.set(parse())
}

/**
 * Changes parameters without an entry in the browser's history, for filters and sliders.
 * @param {Changes} changes
 */
export function adjust(changes) {
  history.replaceState(null, '', here(changes))
  route.set(parse())
}
