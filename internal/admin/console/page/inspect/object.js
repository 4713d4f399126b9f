import { actionButtons } from '../actions.js'
import { addButton, deleteButton } from '../additions.js'
import * as api from '../api.js'
import { changeList } from '../changes.js'
import { clock, count, showLines, title } from '../format.js'
import { h, html } from '../lib/preact.js'
import { channel, facts, note, objectLink, section, sentence, tag, trouble } from '../parts.js'
import { usePoll } from '../poll.js'
import { here, inspect, link, route } from '../route.js'
import { Calls, Fields } from './fields.js'
import { buttons, heading, linkButton } from './frame.js'
import { Viewers, WhyNot } from './sight.js'

/** @import * as T from '../shapes.js' */
/** @import { Content } from '../lib/preact.js' */

/** @type {Record<string, () => Content>} */
const saved = {
  yes: () => tag('saved', 'good'),
  pending: () => tag('saving', 'warn', 'Changes wait to be written to the database'),
  never: () => tag('memory only', '', 'The database has no row for it'),
}

/** @param {{id: string, schema?: T.Schema}} props */
export function ObjectPanel({ id, schema }) {
  const { at, why, eyes } = route.value.params
  const uberdog = schema?.uberdogs.find(u => u.id === id)
  const { data: o, error } = usePoll([id, !!uberdog], () => uberdog ? undefined : api.object(id), 1000)
  const past = usePoll([id], () => api.past({ object: id, limit: 50 }), 2000)
  const of = schema?.classes.find(c => c.name === (uberdog ?? o)?.class)
  const fields = of?.fields ?? []
  if (uberdog) {
    const target = { id, class: uberdog.class, name: uberdog.class, live: true }
    return [heading(uberdog.class, tag('UberDOG')), actions(actionButtons(target, of)), h(Calls, { id, fields })]
  }

  const gone = error?.status === 404
  const changes = past.data?.changes.filter(c => c.kind !== 'move') ?? []
  const last = past.data?.changes[0]
  const player = !at && (why || eyes)
  return [
    heading(title(o ?? { ...last, id }), o?.name && tag(o.class), o && !gone && saved[o.saved]?.(), o?.live === false && tag('not in memory')),
    gone && (o || last) ? note('warn', `This object is gone.${o ? ' Below is what it was last.' : ''}`) : trouble(error),
    o?.warning && note('warn', sentence(o.warning)),
    player && h(WhyNot, { player, id }),
    o && html`<section class="stack">
      ${about(o)}
      ${!gone && !at && buttons(o.saved !== 'never' && addButton(o), deleteButton(o))}
    </section>`,
    o && !gone && !at && actions(actionButtons(o, of)),
    at ? h(PastFields, { id, at }) : o && h(Fields, { object: o, fields, gone, changes }),
    o?.live && !gone && !at && h(Viewers, { id }),
    changes.length > 0 && section('Recent changes', changeList(changes.slice(0, 5), { undo: true })),
    o?.live && !gone && h(Calls, { id, fields }),
  ]
}

/** @type {(all: Content[]) => Content} */
const actions = all => all.length > 0 && section('Actions', buttons(...all))

/** @param {T.Object} o */
function about(o) {
  const { id, parent } = o
  return [
    facts([
      ['ID', html`<code>${id}</code>`],
      [o.live ? 'In' : 'Stored in', parent && html`${objectLink(parent)}, <a href=${inspect('place', `${parent.id}/${o.zone}`)}>zone ${o.zone}</a>`],
      ['Children', o.children > 0 && html`<a href=${link('objects', { parent: id, object: id })}>${count(o.children)}</a>`],
      ['Player', o.player && html`<a href=${inspect('account', o.player.id)}><bdi>${o.player.name}</bdi></a>`],
      ['Owner', o.owner && channel(o.owner)],
      ['AI', o.ai && channel(o.ai)],
      ['Host', o.live && html`<span title="Partition ${o.partition}, version ${o.version}">${o.daemon}, shard ${o.shard}</span>`],
    ]),
    buttons(
      o.live && linkButton('Locate', route.value.view === 'map' ? here({ focus: id }) : link('map', { object: id, focus: id })),
      o.live && linkButton('Messages', link('messages', { of: id, object: id })),
      linkButton('History', link('history', { of: id, object: id })),
      api.may('support') && linkButton('Ledger', link('ledger', { of: id, object: id })),
      o.saved !== 'never' && linkButton('Undelivered', link('undelivered', { target: id, object: id })),
    ),
  ]
}

/** @param {{id: string, at: string}} props */
function PastFields({ id, at }) {
  const { data, error } = usePoll([id, at], () => api.pastObject(id, at), 0, { keep: true, delay: 100 })
  return section(`Fields at ${Date.parse(at) ? clock(at) : at}`,
    trouble(error, data?.silent),
    html`<div>${data?.fields.map(f => html`<div class="field" title=${f.set && `Set at ${clock(f.set.time)} by ${f.set.by.text}`}>
      <span class="cut dim">${f.field}</span>${f.hidden ? html`<span>${tag(f.hidden)}</span>` : html`<code>${showLines(f.value)}</code>`}
    </div>`)}</div>`,
  )
}
