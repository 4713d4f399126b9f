// Small pieces that many views use. Components are made with h, which the type checker follows, and elements with html.
import { may } from './api.js'
import { clock, inOrder, short, title } from './format.js'
import { Freshness } from './freshness.js'
import { h, html, useLayoutEffect, useRef } from './lib/preact.js'
import { useAction } from './poll.js'
import { adjust, inspect, route } from './route.js'
import { signal } from './signal.js'

/** @import { Refusal } from './api.js' */
/** @import { Content } from './lib/preact.js' */
/** @import { Silent } from './shapes.js' */
/** @typedef {'' | 'good' | 'warn' | 'bad' | 'accent'} Tone */

/** Applies inOrder to content that is plain text. @type {(content: Content) => Content} */
export const plain = content => typeof content === 'string' ? inOrder(content) : content

/** @param {string} path in a square of 16 units */
export const icon = path => html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d=${path} /></svg>`

/** @type {(text: Content, tone?: Tone, hint?: string) => Content} */
export const tag = (text, tone = '', hint = undefined) => html`<span class="tag ${tone}" title=${hint}>${text}</span>`

/** @type {(tone: Tone, text: Content) => Content} */
export const note = (tone, text) => html`<div class="note ${tone || 'dim'}" role=${tone === 'bad' ? 'alert' : 'status'}><div>${plain(text)}</div></div>`

/** @param {string} text of an error, which may begin in lower case */
export const sentence = text => text.replace(/^[a-z]+ /, word => word.charAt(0).toUpperCase() + word.slice(1))

/**
 * Says why data is missing or incomplete. That the daemon is away is said once for the whole page.
 * @type {(error: Refusal | undefined, silent?: Silent[]) => Content}
 */
export function trouble(error, silent) {
  if (error?.status) return note(error.status >= 500 || error.status < 0 ? 'warn' : '', sentence(error.message))
  if (!silent?.length) return null
  return note('warn', `This is incomplete: no answer from ${silent.map(s => s.name).join(', ')}.`)
}

/** Says which tables a search has left out, and why. @type {(classes: string[] | undefined, why: string) => string} */
export const unsearched = (classes, why) =>
  classes?.length ? ` The rows of ${classes.join(', ')} were not searched: ${why}.` : ''

/** @type {(rows: [string, Content][]) => Content} Rows without content are left out. */
export const facts = rows => html`<dl class="facts">${rows.map(([name, value]) => !!value && html`<dt>${name}</dt><dd>${plain(value)}</dd>`)}</dl>`

/** @type {(name: string, ...content: Content[]) => Content} */
export const section = (name, ...content) => html`<section class="stack" aria-label=${name}><h3>${name}</h3>${content}</section>`

/** @type {(name: string, ...content: Content[]) => Content} */
export const card = (name, ...content) => html`<section class="card stack" aria-label=${name}><h3>${name}</h3>${content}</section>`

/**
 * A short table. Titles that begin with # are those of numbers.
 * @type {(titles: string[], rows: Content[][], empty?: string) => Content}
 */
export function grid(titles, rows, empty = 'None.') {
  if (!rows.length) return html`<p class="dim">${empty}</p>`
  const align = titles.map(t => t.startsWith('#') ? 'number' : undefined)
  return html`<table>
    <thead><tr>${titles.map((t, i) => html`<th class=${align[i]}>${t.replace('#', '')}</th>`)}</tr></thead>
    <tbody>${rows.map(row => html`<tr>${row.map((cell, i) => html`<td class=${align[i]}>${plain(cell)}</td>`)}</tr>`)}</tbody>
  </table>`
}

/** @type {(share: number) => Content} */
export const meter = share => html`<span class="meter"><span style=${{ width: `${Math.min(100, 100 * share || 0)}%` }} /></span>`

/** @type {(object: {id: string, class?: string, name?: string}) => Content} */
export const objectLink = object => html`<a href=${inspect('object', object.id)} title=${object.id}><bdi>${title(object)}</bdi></a>`

/** @type {(id: string, name?: string) => Content} */
export const sessionLink = (id, name) => html`<a href=${inspect('session', id)} title=${id}><bdi>${plain(name) || `session ${short(id)}`}</bdi></a>`

/** Returns a channel, such as "session ID", with a short id. @type {(text: string) => Content} */
export function channel(text) {
  const session = /^session (\S+)$/.exec(text)?.[1]
  return session ? sessionLink(session) : html`<span title=${text}>${shortIDs(text)}</span>`
}

/** @param {string} text */
export const shortIDs = text => text.replaceAll(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, short)

/**
 * A button that is disabled, and says why, unless the operator has a role.
 * @type {(role: string, label: string, onClick: () => void, classes?: string) => Content}
 */
export const button = (role, label, onClick, classes = '') =>
  html`<button type="button" class=${classes} disabled=${!may(role)} title=${may(role) ? undefined : `Needs the role ${role}`} onClick=${onClick}>${label}</button>`

/** @param {Event} e of an input, a select or a textarea */
export const typed = e => /** @type {HTMLInputElement} */ (e.currentTarget).value

/** An input that is bound to a parameter of the address. @type {(param: string, label: string, size?: number) => Content} */
export const filter = (param, label, size = 14) => html`<input type="search" size=${size} placeholder=${label} aria-label=${label} spellcheck=${false}
  value=${route.value.params[param] ?? ''} onInput=${(/** @type {Event} */ e) => adjust({ [param]: typed(e) })} />`

/** A select that is bound to a parameter of the address. @type {(param: string, label: string, options: [string, string][]) => Content} */
export const choice = (param, label, options) => html`<select aria-label=${label} onChange=${(/** @type {Event} */ e) => adjust({ [param]: typed(e) })}>
  ${options.map(([value, text]) => html`<option value=${value} selected=${value === (route.value.params[param] ?? '')}>${text}</option>`)}
</select>`

/** Shows a parameter that a link has set, and removes it when clicked. @type {(param: string, label: string) => Content} */
export function chip(param, label) {
  const value = route.value.params[param]
  return value && html`<button title="Remove this filter" onClick=${() => adjust({ [param]: '' })}><span class="dim">${label}</span>${/^\d{4}-.*T/.test(value) && Date.parse(value) ? clock(value) : shortIDs(value)} ×</button>`
}

/** @type {(name: string, ...controls: Content[]) => Content} */
export const bar = (name, ...controls) => html`<header class="bar"><h1>${name}</h1>${controls}${h(Freshness, {})}</header>`

/** @type {(load: (() => void) | undefined) => Content} */
export const more = load => load && html`<button onClick=${load}>Load more</button>`

export const spacer = () => html`<span class="grow" />`

/** Has the browser save a file. @type {(name: string, content: Blob) => void} */
export function saveFile(name, content) {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(content)
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000)
}

/** The text that confirms the last action. */
export const toast = signal('')
let toastTimer = 0

/** @param {string} text */
export function confirmDone(text) {
  toast.set(inOrder(text))
  clearTimeout(toastTimer)
  toastTimer = setTimeout(() => toast.set(''), 5000)
}

/** The open dialog. It belongs to the page, so it stays when the row that has opened it goes. */
export const dialog = signal(/** @type {Content} */ (null))
addEventListener('hashchange', () => dialog.set(null))

/**
 * A modal dialog. The browser keeps the focus in it, closes it at Escape, and gives the focus back.
 * @param {{label: string, classes?: string, content: Content}} props
 */
export function Modal({ label, classes, content }) {
  const element = useRef(/** @type {HTMLDialogElement | null} */ (null))
  useLayoutEffect(() => {
    const opener = document.activeElement
    element.current?.showModal()
    return () => void queueMicrotask(() => opener instanceof HTMLElement && opener.focus())
  }, [])
  return html`<dialog ref=${element} class=${classes} aria-label=${label} closedby="any" onClose=${() => dialog.set(null)}>${content}</dialog>`
}

/**
 * The end of a dialog, which stays in view while the rest scrolls.
 * @type {(error: Refusal | undefined, ...buttons: Content[]) => Content}
 */
export const actions = (error, ...buttons) => html`<footer class="stack">
  ${error && note('bad', sentence(error.message))}
  <div class="row wrap">${spacer()}${buttons}</div>
</footer>`

/**
 * A dialog that asks before an action, and stays open with the error if that fails.
 * @param {object} props
 * @param {string} props.heading
 * @param {Content} props.content
 * @param {string} props.verb on the button
 * @param {boolean} [props.danger]
 * @param {boolean} [props.disabled]
 * @param {(value: (name: string) => string) => Promise<string>} props.action gets the form's values, and returns the confirmation
 */
export function Ask({ heading, content, verb, danger, disabled, action }) {
  const { busy, error, run } = useAction()
  /** @param {SubmitEvent} e */
  function onSubmit(e) {
    e.preventDefault()
    const form = new FormData(/** @type {HTMLFormElement} */ (e.currentTarget))
    const opened = dialog.value
    run(async () => {
      confirmDone(await action(name => String(form.get(name) ?? '')))
      if (dialog.value === opened) dialog.set(null)
    })
  }
  return h(Modal, {
    label: heading,
    content: html`<form class="stack" onSubmit=${onSubmit}>
      <h2 class="text">${inOrder(heading)}</h2>
      ${content}
      ${actions(error,
        html`<button type="button" onClick=${() => dialog.set(null)}>Cancel</button>`,
        html`<button class="primary ${danger ? 'danger' : ''}" disabled=${busy || disabled}>${verb}</button>`,
      )}
    </form>`,
  })
}
