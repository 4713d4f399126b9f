import * as api from '../api.js'
import { ValueForm } from '../form.js'
import { clock, same, show, showLines } from '../format.js'
import { h, html, useRef, useState } from '../lib/preact.js'
import { button, confirmDone, objectLink, section, tag } from '../parts.js'
import { buttons } from './frame.js'

/** @import * as T from '../shapes.js' */

/** @param {{object: T.Object, fields: T.ClassField[], gone: boolean, changes: T.Change[]}} props */
export function Fields({ object, fields, gone, changes }) {
  const [editing, edit] = useState('')
  return section('Fields', html`<div>${object.fields.map(({ name, value, hidden }) => {
    const field = fields.find(f => f.name === name)
    const set = changes.find(c => c.field === name)
    const isLink = field?.type?.kind === 'id' && typeof value === 'string' && value !== 'none'
    return html`<div class="field" key=${name} data-field=${name}>
      <span class="cut dim" title="${name}: ${field?.type?.text} ${field?.keywords.join(' ')}">${name}</span>
      ${hidden ? html`<span>${tag(hidden)}</span>` : html`<code class=${value === undefined && 'dim'} title=${set && `Set at ${clock(set.time)} by ${set.by.text}`}>
        ${isLink ? objectLink({ id: value }) : showLines(value)}
      </code>`}
      ${field && !hidden && !gone && button(field.settable ? 'support' : 'developer', 'Edit', () => edit(name), 'quiet small')}
      ${editing === name && field && h(SetForm, { id: object.id, field, value, close: () => edit(now => now === name ? '' : now) })}
    </div>`
  })}</div>`)
}

/**
 * Sets a field, unless it has changed since the user began to edit. After such a refusal has shown the new value, the user can overwrite that.
 * @param {{id: string, field: T.ClassField, value: unknown, close: () => void}} props
 */
function SetForm({ id, field, value, close }) {
  const { name, type } = field
  const expected = useRef(value)
  /** @param {unknown} entered */
  async function submit(entered) {
    // A latest value, such as a position, changes faster than anybody types.
    const expect = field.keywords.includes('latest') ? undefined : { [name]: expected.current ?? null }
    try {
      await api.set(id, { fields: { [name]: entered }, expect })
    } catch (error) {
      if (api.refusal(error).status !== 409) throw error
      const now = (await api.object(id)).fields.find(f => f.name === name)?.value
      if (same(now, expected.current)) throw error
      expected.current = now
      throw new Error(`Not set: ${name} was changed to ${show(now)} while you were editing. Set it again to overwrite that.`, { cause: error })
    }
    confirmDone(`${name} is set.`)
    close()
  }
  return type && h(ValueForm, { name, type, value: value ?? field.default, verb: 'Set', submit, cancel: close })
}

/** @param {{id: string, fields: T.ClassField[]}} props */
export function Calls({ id, fields }) {
  const [chosen, choose] = useState('')
  const [result, setResult] = useState('')
  const callable = fields.filter(f => (f.kind === 'call' || f.kind === 'event') && !f.operator) // the others are actions
  const field = callable.find(f => f.name === chosen)
  /** @param {string} name */
  function open(name) {
    choose(name)
    setResult('')
  }
  /** @param {unknown} args */
  async function submit(args) {
    setResult('')
    const { value, hidden } = (await api.call(id, { field: chosen, args })).result
    setResult(field?.kind === 'event' ? 'Sent.' : `Result: ${hidden ?? show(value)}`)
  }
  return api.may('developer') && callable.length > 0 && section('Calls and events',
    buttons(...callable.map(f => button('developer', f.name, () => open(f.name), f === field ? 'small primary' : 'small'))),
    field?.type && h(ValueForm, { key: chosen, name: chosen, type: field.type, verb: field.kind === 'call' ? 'Call' : 'Send', submit, cancel: () => open('') }),
    result && html`<pre role="status">${result}</pre>`,
  )
}
