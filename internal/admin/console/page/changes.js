// Changes of the history, and putting a value back.
import * as api from './api.js'
import { clock, difference, inOrder, show, title } from './format.js'
import { h, html } from './lib/preact.js'
import { Ask, button, channel, dialog, facts, note, objectLink, section, sentence, shortIDs, tag, trouble } from './parts.js'
import { usePoll } from './poll.js'
import { inspect } from './route.js'

/** @import { Content } from './lib/preact.js' */
/** @import { Change } from './shapes.js' */

/** @type {(c: Change) => Content} */
export function whatChanged(c) {
  if (c.hidden) return html`${c.field} ${tag(c.hidden)}`
  if (c.old === undefined && c.new === undefined) return tag(c.kind, c.kind === 'delete' ? 'bad' : '')
  const [before, after] = c.field ? difference(c.old, c.new) : [shortIDs(String(c.old ?? 'none')), shortIDs(String(c.new ?? 'none'))]
  const key = typeof c.key === 'string' && html`[<bdi>${inOrder(c.key)}</bdi>]`
  return html`${c.field || tag(c.kind)}${key} <code title="${show(c.old)} → ${show(c.new)}"><del><bdi>${before}</bdi> → </del><ins><bdi>${after}</bdi></ins></code>`
}

/** @type {(c: Change) => Content} */
export function who({ by }) {
  const player = by.account && by.name && html`<a href=${inspect('account', by.account)}><bdi>${by.name}</bdi></a>`
  const caller = /, called by (.*)/.exec(by.text)?.[1]
  return html`<span title=${by.text}>${by.handler ? [by.handler, caller && [', for ', player || channel(caller)]] : player || channel(by.text)}</span>`
}

/** @type {(c: Change) => Content} */
export const undoButton = c => c.kind === 'set' && button(api.setter(), 'Put back', () => dialog.set(h(Undo, { change: c })), 'small')

/**
 * A short list of changes.
 * @type {(list: Change[], options: {objects?: boolean, undo?: boolean}) => Content}
 */
export const changeList = (list, { objects, undo }) => html`<ol class="changes">${list.map(c => html`<li key=${c.id} class="row">
  <div class="grow">
    <div class="cut">${objects && html`${objectLink({ ...c, id: c.object })} `}${whatChanged(c)}</div>
    <div class="cut dim">${clock(c.time)} · ${who(c)}</div>
  </div>
  ${undo && undoButton(c)}
</li>`)}</ol>`

/**
 * Shows what an undo would overwrite and what it would leave. The preview is not polled: the daemon refuses the undo if the field has
 * changed since, and only then is it loaded again.
 * @param {{change: Change}} props
 */
function Undo({ change }) {
  const { data, error } = usePoll([change.id], () => api.undoPreview(change.id), 0)
  const name = title({ ...change, id: change.object })
  /** @type {(value: unknown) => Content} */
  const code = value => html`<code>${show(value)}</code>`
  return h(Ask, {
    heading: `Put back ${change.field} of ${name}`,
    verb: 'Put back',
    disabled: !data || !!data.refusal,
    content: [
      trouble(error, data?.silent),
      data && [
        facts([['Now', code(data.current)], [`Before ${clock(change.time)}`, code(data.change.old)], ['Changed by', who(data.change)]]),
        data.refusal && note('warn', sentence(data.refusal)),
        data.later.length > 0 && section('Later changes of this field, which would be lost', changeList(data.later.slice(0, 8), {})),
        data.others.length > 0 && section('The same handler also made these changes, which stay', changeList(data.others.slice(0, 20), { objects: true })),
        (data.later.length > 8 || data.others.length > 20) && html`<p class="dim">There are more: ${data.later.length} later and ${data.others.length} by the handler.</p>`,
      ],
    ],
    async action() {
      await api.undo(change.id, { seen: data?.seen ?? '' })
      return `${change.field} of ${name} is back to what it was before ${clock(change.time)}.`
    },
  })
}
