import * as api from './api.js'
import { inOrder, matches, short, title } from './format.js'
import { h, html, useEffect, useRef, useState } from './lib/preact.js'
import { dialog, Modal, spacer, tag, typed, unsearched } from './parts.js'
import { usePoll } from './poll.js'
import { go, inspect, link } from './route.js'
import { views } from './views.js'

/** @typedef {{kind: string, name: string, detail: string, href: string}} Hit */

/**
 * Searches sessions, accounts and objects at once. One that fails, as accounts does in a game without them, does not hide the others.
 * @param {string} text
 * @returns {Promise<{hits: Hit[], missed: string}>} missed says what was not searched
 */
async function search(text) {
  const [online, known, found] = await Promise.allSettled([
    api.sessions({ search: text, sort: 'name', limit: 6 }), api.accounts({ search: text, limit: 6 }), api.objects({ q: text, limit: 12 }),
  ])
  if (online.status === 'rejected' && found.status === 'rejected') throw found.reason
  const sessions = online.status === 'fulfilled' ? online.value.sessions : []
  const accounts = known.status === 'fulfilled' ? known.value.accounts.filter(a => !sessions.some(s => s.account === a.id)) : []
  // An account is an object, too.
  const listed = new Set([...sessions.map(s => s.account), ...accounts.map(a => a.id)])
  const objects = found.status === 'fulfilled' ? found.value.objects.filter(o => !listed.has(o.id)) : []
  const hits = [
    ...sessions.map(s => ({ kind: 'session', name: s.name || short(s.id), detail: `${s.state}, ${s.carrier}`, href: inspect('session', s.id) })),
    ...accounts.map(a => ({ kind: 'account', name: a.name, detail: about(a), href: inspect('account', a.id) })),
    ...objects.map(o => ({ kind: o.class, name: title(o), detail: o.live ? (o.parent ? `zone ${o.zone}` : '') : 'in the database', href: inspect('object', o.id) })),
  ]
  // An id or a character's name finds its object first, and then the session that owns it.
  const indirect = hits.filter(hit => hit.kind === 'session' && !matches(text, hit.name))
  hits.sort((a, b) => Number(indirect.includes(a)) - Number(indirect.includes(b)))
  hits.sort((a, b) => Number(b.href === inspect('object', text)) - Number(a.href === inspect('object', text)))

  const skipped = found.status === 'fulfilled' ? unsearched(found.value.skipped, 'choose the class under Objects') : ''
  return { hits, missed: gap('Sessions', online) + gap('Accounts', known) + gap('Objects', found) + skipped }
}

/** @param {import('./shapes.js').Account} a */
const about = a => [a.character && `plays ${a.character}`, a.ban && 'banned', a.mute && 'muted'].filter(Boolean).join(', ')

/**
 * Returns a sentence if one of the searches is incomplete.
 * @param {string} view
 * @param {PromiseSettledResult<{next?: string, silent?: unknown[]}>} answer
 */
function gap(view, answer) {
  const notImplemented = 501
  const incomplete = answer.status === 'fulfilled'
    ? answer.value.next || answer.value.silent?.length
    : api.refusal(answer.reason).status !== notImplemented
  return incomplete ? ` Not all ${view.toLowerCase()} were searched: go on under ${view}.` : ''
}

export function Palette() {
  const [input, setInput] = useState('')
  const [cursor, setCursor] = useState(0)
  const entered = useRef(false)
  const text = input.trim()
  const { data, error } = usePoll([text], () => text ? search(text) : undefined, 0, { delay: 120 })
  const waiting = !!text && !data && !error
  /** @type {Hit[]} */
  const hits = [...views.filter(v => matches(text, v.title)).map(v => ({ kind: 'view', name: v.title, detail: `g ${v.key}`, href: link(v.name) })), ...data?.hits ?? []]

  /** @param {Hit | undefined} hit */
  function open(hit) {
    if (!hit) return
    dialog.set(null)
    go(hit.href)
  }

  useEffect(() => void document.getElementById(`hit-${cursor}`)?.scrollIntoView({ block: 'nearest' }), [cursor])
  useEffect(() => void (entered.current && open(hits[0])), [data]) // Enter came before the answer

  /** @param {KeyboardEvent} e */
  function onKeyDown(e) {
    const step = { ArrowDown: 1, ArrowUp: hits.length - 1 }[e.key]
    entered.current = e.key === 'Enter' && waiting
    if (e.key === 'Enter') open(hits[cursor])
    else if (step) setCursor((cursor + step) % hits.length || 0)
    else return
    e.preventDefault()
  }

  return h(Modal, {
    label: 'Search',
    classes: 'palette',
    content: html`
      <input role="combobox" aria-expanded="true" aria-controls="hits" aria-activedescendant="hit-${cursor}" aria-label="Search" spellcheck=${false} autocomplete="off"
        placeholder="Search players, objects and views" value=${input} onKeyDown=${onKeyDown} onInput=${(/** @type {Event} */ e) => { setInput(typed(e)); setCursor(0) }} />
      <ul id="hits" role="listbox" tabindex="-1">${hits.map((hit, i) => html`
        <li id="hit-${i}" class="row" role="option" aria-selected=${i === cursor} onPointerMove=${() => setCursor(i)} onClick=${() => open(hit)}>
          <bdi class="cut">${inOrder(hit.name)}</bdi>${tag(hit.kind)}${spacer()}<span class="dim">${inOrder(hit.detail)}</span>
        </li>`)}</ul>
      <p class="dim" role="status">${error?.message ?? (waiting ? 'Searching…' : hits.length ? '↑ ↓ to choose, Enter to open, Esc to close' : `Nothing matches.${data?.missed ?? ''}`)}</p>`,
  })
}
