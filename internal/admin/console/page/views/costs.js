import * as api from '../api.js'
import { bytes, count, title } from '../format.js'
import { html } from '../lib/preact.js'
import { bar, card, grid, meter, note, sessionLink, trouble } from '../parts.js'
import { usePoll } from '../poll.js'
import { inspect, link } from '../route.js'

/** @import { Cost } from '../shapes.js' */

const explanation = `Delivered is the bytes of the written values, times the sessions that watch the zone. Each table has
  only its ten largest rows. A session's Out also counts the header of each frame, the objects that enter its view,
  private fields and the answers to its calls, so the sessions can add up to many times as much.`

export function CostsView() {
  const { data, error } = usePoll([], api.costs, 2000)
  const sessions = usePoll([], () => api.sessions({ sort: 'out', limit: 10 }), 2000).data?.sessions ?? []
  const titles = ['#Updates/s', '#Written', '#Delivered', '']
  /** @type {(cost: Cost, top?: {cost: Cost}) => import('../lib/preact.js').Content[]} */
  const cells = (cost, top) => [count(cost.updates), `${bytes(cost.bytes)}/s`, `${bytes(cost.delivered)}/s`, meter(cost.delivered / (top?.cost.delivered ?? 0))]
  const idle = data?.seconds ? 'No traffic.' : 'Measuring…'
  return [
    bar('Costs'),
    trouble(error, data?.silent),
    note('', explanation),
    html`<div class="scroll cards costs" key="costs">
      ${card('Fields', grid(['Field', ...titles], data?.fields.map(f => [
        html`<a href=${link('messages', { class: f.class, field: f.field })}>${f.class}.${f.field}</a>`, ...cells(f.cost, data.fields[0]),
      ]) ?? [], idle))}
      ${card('Zones', grid(['Zone', '#Watchers', ...titles], data?.zones.map(z => [
        html`<a href=${inspect('place', `${z.parent}/${z.zone}`)}><bdi>${title({ ...z, id: z.parent })}</bdi> / ${z.zone}</a>`, count(z.watchers), ...cells(z.cost, data.zones[0]),
      ]) ?? [], idle))}
      ${card('Sessions', grid(['Session', '#Sees', '#In', '#Out', ''], sessions.map(s => [
        sessionLink(s.id, s.name), count(s.sees), `${bytes(s.in_rate)}/s`, `${bytes(s.out_rate)}/s`, meter(s.out_rate / (sessions[0]?.out_rate ?? 0)),
      ]), 'Nobody is online.'))}
    </div>`,
  ]
}
