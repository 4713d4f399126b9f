import * as api from '../api.js'
import { changeList } from '../changes.js'
import { bytes, clock, count, counted } from '../format.js'
import { html } from '../lib/preact.js'
import { facts, objectLink, section, trouble } from '../parts.js'
import { usePoll } from '../poll.js'
import { link, route } from '../route.js'
import { buttons, heading, linkButton } from './frame.js'

/**
 * A zone, now or at the time of the slider.
 * @param {{id: string}} props PARENT/ZONE
 */
export function PlacePanel({ id }) {
  const [parent = '', zone = ''] = id.split('/')
  const { at } = route.value.params
  const world = usePoll([], api.map, 2000)
  const { data, error } = usePoll([id, at], () => api.mapObjects(parent, { zone, at, limit: 100 }), at ? 0 : 1000, { keep: true, delay: 100 })
  const past = usePoll([id, at], () => api.past({ zone: id, since: at, limit: 10 }), 2000, { keep: true, delay: 100 })
  const container = world.data?.containers.find(c => c.id === parent)
  const now = at ? undefined : container?.zones.find(z => String(z.zone) === zone)
  return [
    heading(`Zone ${zone}`),
    trouble(error, data?.silent),
    html`<section class="stack">
      ${facts([
        ['In', objectLink(container ?? { id: parent })],
        ['Watched by', now && counted(now.watchers, 'session')],
        ['Traffic', now && `${count(now.updates)} updates/s, ${bytes(now.bytes)}/s`],
      ])}
      ${buttons(linkButton('Messages', link('messages', { zone: id, place: id })), linkButton('History', link('history', { zone: id, since: at, place: id })))}
    </section>`,
    data && section(`${counted(data.total, 'object')}${at ? ` at ${clock(data.time)}` : ''}`, html`<ul>
      ${data.objects.map(o => html`<li class="cut" key=${o.id}>${objectLink(o)} <span class="dim">${o.name && o.class}</span></li>`)}
      ${data.total > data.objects.length && html`<li><a href=${link('objects', { parent })}>All children of the parent</a></li>`}
    </ul>`),
    !!past.data?.changes.length && section(at ? 'Changes since' : 'Recent changes', changeList(past.data.changes, { objects: true, undo: true })),
  ]
}
