import { draftOf, hasError, unchosen, valueOf } from './draft.js'
import { html, useLayoutEffect, useRef, useState } from './lib/preact.js'
import { actions, sentence, spacer, typed } from './parts.js'
import { useAction } from './poll.js'

/** @import { Draft } from './draft.js' */
/** @import { Content } from './lib/preact.js' */
/** @import { Type } from './shapes.js' */

/**
 * Reports whether a click is the second of a double click. By then the first may have been answered, so that the second would
 * act again, overrule a refusal that nobody has read, or hit what has taken the button's place.
 * @param {MouseEvent} e
 */
export const isRepeatedClick = e => e.detail > 1

/**
 * A form for one value of a type of the schema.
 * @param {object} props
 * @param {string} props.name of the field
 * @param {Type} props.type
 * @param {unknown} [props.value] the first value; later ones do not change what the user has typed
 * @param {string} props.verb
 * @param {(value: unknown) => Promise<void>} props.submit
 * @param {() => void} props.cancel
 * @param {boolean} [props.inDialog] it is the form of an action, which starts without a value
 */
export function ValueForm({ name, type, value, verb, submit, cancel, inDialog }) {
  const [draft] = useState(() => inDialog ? unchosen(draftOf(type)) : draftOf(type, value))
  const [, refresh] = useState({})
  const { busy, error, run } = useAction()
  const form = useRef(/** @type {HTMLFormElement | null} */ (null))
  /** @param {string} selector */
  const focus = selector => /** @type {HTMLElement | null | undefined} */ (form.current?.querySelector(selector))?.focus()

  useLayoutEffect(() => {
    const opener = document.activeElement
    focus('input, select, textarea, button')
    return () => void queueMicrotask(() => document.activeElement === document.body && opener instanceof HTMLElement && opener.focus())
  }, [])

  /** @param {SubmitEvent} e */
  function onSubmit(e) {
    e.preventDefault()
    const entered = valueOf(draft)
    refresh({})
    if (hasError(draft)) setTimeout(focus, 0, '[aria-invalid=true]')
    else run(() => submit(entered))
  }

  /** @param {KeyboardEvent} e */
  function onKeyDown(e) {
    if (e.key === 'Enter' && e.repeat && !(e.target instanceof HTMLTextAreaElement)) e.preventDefault() // like a double click
    if (e.key !== 'Escape') return
    e.stopPropagation()
    cancel()
  }

  const buttons = html`<button type="button" onClick=${cancel}>Cancel</button>
    <button class="primary" aria-busy=${busy} onClick=${(/** @type {MouseEvent} */ e) => isRepeatedClick(e) && e.preventDefault()}>${verb}</button>`
  return html`<form class="stack" ref=${form} aria-label=${name} onSubmit=${onSubmit} onKeyDown=${onKeyDown}>
    ${editor(draft, name, () => refresh({}))}
    ${inDialog ? actions(error, buttons) : [
      error && html`<p class="error" role="alert">${sentence(error.message)}</p>`,
      html`<div class="row">${spacer()}${buttons}</div>`,
    ]}
  </form>`
}

/**
 * @param {Draft} draft
 * @param {string} path such as Bag.sword
 * @param {() => void} changed
 * @param {string} [label]
 * @returns {Content}
 */
function editor(draft, path, changed, label = '') {
  const { type, parts } = draft
  const error = draft.error && html`<p class="error" role="alert">${draft.error}</p>`
  if (!parts) {
    const hint = draft.json ? 'JSON' : type.kind === 'duration' ? `${type.text}, in nanoseconds` : type.text
    return html`<label class="stack grow">
      ${label !== '-' && html`<span class="cut" title=${hint}>${label} ${!type.one_of && html`<code>${hint}</code>`}</span>`}${input(draft, path, changed)}${error}
    </label>`
  }
  const { elem } = type
  /** @type {(part: Draft, i: number) => Content} */
  const element = (part, i) => html`<div class="row">
    ${type.kind === 'map' && html`<input size="9" aria-label="Key ${i + 1} of ${path}" placeholder="key" value=${part.key}
      onInput=${(/** @type {Event} */ e) => { part.key = typed(e); changed() }} />`}
    ${editor(part, `${path}.${type.kind === 'map' ? part.key : i}`, changed, '-')}
    ${type.kind !== 'array' && html`<button type="button" class="quiet" aria-label="Remove entry ${i + 1}" onClick=${() => { parts.splice(i, 1); changed() }}>×</button>`}
  </div>`
  return html`<fieldset class="stack grow">
    ${label.length > 1 && html`<legend>${label}</legend>`}
    ${elem ? parts.map(element) : parts.map(part => editor(part, `${path}.${part.key}`, changed, part.key))}
    ${!elem && !parts.length && html`<p class="dim">No arguments.</p>`}
    ${elem && type.kind !== 'array' && html`<div><button type="button" class="small" onClick=${() => { parts.push(draftOf(elem)); changed() }}>Add an entry</button></div>`}
    ${error}
  </fieldset>`
}

/** @type {(draft: Draft, path: string, changed: () => void) => Content} */
function input(draft, path, changed) {
  const common = {
    'aria-label': path,
    'aria-invalid': !!draft.error,
    onInput(/** @type {Event} */ e) {
      Object.assign(draft, { text: typed(e), error: undefined })
      changed()
    },
  }
  const options = draft.type.kind === 'bool' ? ['false', 'true'] : draft.type.one_of?.map(String)
  if (options) {
    // The value may be none of them, if it is the zero value. The select must show what would be sent.
    return html`<select required=${!options.includes('')} ...${common}>${[...new Set([...options, draft.text])].map(o => html`<option value=${o} selected=${o === draft.text}>${o}</option>`)}</select>`
  }
  if (draft.json || /[\r\n]/.test(draft.text)) return html`<textarea class="mono" rows=${draft.json ? 12 : 3} spellcheck=${false} value=${draft.text} ...${common} />`
  return html`<input class="mono" spellcheck=${false} autocomplete="off" value=${draft.text} ...${common} />`
}
