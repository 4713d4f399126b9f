import * as api from '../api.js'
import { changeList } from '../changes.js'
import { bytes, clock, count, counted } from '../format.js'
import { html } from '../lib/preact.js'
import { stateOf } from '../map/phase.js'
import { facts, objectLink, section, tag, trouble } from '../parts.js'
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
  const { data, error } = usePoll([id, at], () => api.mapObjects(parent, { zone, at, limit: 100 }), at ? 0 : 1000, { keep: true, delay: 100, final: !!at })
  const past = usePoll([id, at], () => api.past({ zone: id, since: at, limit: 10 }), 2000, { keep: true, delay: 100 })
  const container = world.data?.containers.find(c => c.id === parent)
  const now = at ? undefined : container?.zones.find(z => String(z.zone) === zone)
  const state = at ? undefined : stateOf(container, now)
  const closed = !!state && now?.phase !== 'awake'
  const stored = usePoll([id, closed], () => closed ? api.objects({ zone: id, in: 'database', limit: 100 }) : undefined, 5000)
  return [
    heading(`Zone ${zone}`, state && tag(state.name, state.tone, now?.phase)),
    trouble(error, data?.silent),
    html`<section class="stack">
      ${facts([
        ['In', objectLink(container ?? { id: parent })],
        ['Kept awake by', now?.phase && keepers(container, now)],
        ['Watched by', now && counted(now.watchers, 'session')],
        ['Traffic', now && `${count(now.updates)} updates/s, ${bytes(now.bytes)}/s`],
      ])}
      ${buttons(linkButton('Messages', link('messages', { zone: id, place: id })), linkButton('History', link('history', { zone: id, since: at, place: id })),
        api.may('support') && linkButton('Ledger', link('ledger', { zone: id, place: id })))}
    </section>`,
    trouble(stored.error),
    closed && stored.data && section('In the database', html`<ul>
      ${stored.data.objects.map(line)}
      ${stored.data.next ? html`<li><a href=${link('objects', { zone: id, place: id })}>All objects of the zone</a></li>`
        : stored.data.objects.length === 0 && html`<li class="dim">Nothing.</li>`}
    </ul>`),
    data && !(closed && data.total === 0) && section(`${counted(data.total, 'object')}${at ? ` at ${clock(data.time)}` : ''}`, html`<ul>
      ${data.objects.map(line)}
      ${data.total > data.objects.length && html`<li><a href=${link('objects', { zone: id, place: id })}>All objects of the zone</a></li>`}
    </ul>`),
    !!past.data?.changes.length && section(at ? 'Changes since' : 'Recent changes', changeList(past.data.changes, { objects: true, undo: true })),
  ]
}

/** @param {{id: string, class: string, name?: string}} o */
const line = o => html`<li class="cut" key=${o.id}>${objectLink(o)} <span class="dim">${o.name && o.class}</span></li>`

/**
 * Says why a zone is awake.
 * @param {import('../shapes.js').Container | undefined} container
 * @param {import('../shapes.js').MapZone} zone
 */
function keepers(container, zone) {
  const texts = {
    interest: zone.watchers > 0 ? 'the sessions that watch it' : 'an interest',
    ahead: 'a player who sees the next cell',
    player: 'a player’s object in it',
    awake: 'an object whose awake field is true',
    game: 'a request of the game',
    neighbor: 'an object in a zone that is held',
    walker: 'a persistent object that walks',
  }
  const found = Object.entries(texts).filter(([reason]) => container?.reasons?.[reason]?.includes(zone.zone))
  return found.map(([, text]) => text).join('; ') || 'nothing any more, so it will fall asleep'
}
