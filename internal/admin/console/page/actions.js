// The buttons and forms of the calls and messages that a game has opened to operators by operator=.
import * as api from './api.js'
import { ValueForm, isRepeatedClick } from './form.js'
import { inOrder, same, showLines, title } from './format.js'
import { h, html, useState } from './lib/preact.js'
import { Modal, confirmDone, dialog } from './parts.js'

/** @import * as T from './shapes.js' */
/** @import { Content } from './lib/preact.js' */
/** @typedef {{id: string, class: string, name?: string, live: boolean, seen?: string, fields?: T.Field[]}} Target */

/**
 * Returns a button for each action that an object can take now. A call needs the object in memory.
 * @type {(target: Target, of: T.Class | undefined) => Content[]}
 */
export function actionButtons(target, of) {
  /** @type {(e: MouseEvent, action: T.Action) => void} */
  function open(e, action) {
    if (of && !isRepeatedClick(e)) dialog.set(h(ActionDialog, { target, action, of }))
  }

  return (of?.actions ?? []).filter(a => a.message || target.live).map(action =>
    html`<button type="button" class="small" onClick=${(/** @type {MouseEvent} */ e) => open(e, action)}>${action.name}</button>`)
}

/** Returns a value as text, a string without quotes. @type {(value: unknown) => string} */
export const asText = value => typeof value === 'string' ? inOrder(value) : showLines(value)

/**
 * Shows the object as it was when the button was pressed, and acts only if it still is. If not, it shows what has changed,
 * and the operator can act on that.
 * @param {{target: Target, action: T.Action, of: T.Class}} props
 */
function ActionDialog({ target, action, of }) {
  const [seen, setSeen] = useState(target)
  const [opened] = useState(dialog.value)
  const close = () => void (dialog.value === opened && dialog.set(null))

  /** @param {unknown} args */
  async function submit(args) {
    try {
      const called = await api.call(target.id, { field: action.name, args, seen: seen.seen })
      confirmDone(confirmation(action, called))
      close()
    } catch (error) {
      if (api.refusal(error).status === 409 && seen.seen) setSeen(await api.object(target.id))
      throw error
    }
  }

  const isOpen = (/** @type {T.Field} */ f) => !f.hidden && of.fields.some(c => c.name === f.name && c.operator)
  /** @type {(f: T.Field) => Content} */
  function line({ name, value }) {
    const changed = !same(value, target.fields?.find(f => f.name === name)?.value)
    return html`<div class="field" data-field=${name}>
      <span class="cut dim">${name}</span>
      <code>${asText(value)}</code>
      ${changed && html`<span class="tag warn">changed</span>`}
    </div>`
  }

  const heading = `${action.name}: ${title(target)}`
  const verb = seen.seen === target.seen ? action.name : `${action.name} anyway`
  return h(Modal, {
    label: heading,
    content: html`<div class="stack">
      <h2 class="text">${heading}</h2>
      <div>${seen.fields?.filter(isOpen).map(line)}</div>
      ${action.type && h(ValueForm, { name: action.name, type: action.type, verb, submit, cancel: close, inDialog: true })}
    </div>`,
  })
}

/** @type {(action: T.Action, called: T.Called) => string} */
function confirmation({ name }, { waiting, result }) {
  if (waiting) return `${name} is stored, and waits for the game.`
  const isEmpty = result.value === undefined || same(result.value, {})
  return isEmpty ? `${name} is done.` : `${name} is done: ${asText(result.value)}`
}
