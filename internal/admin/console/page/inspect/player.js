import * as api from '../api.js'
import { dataButtons } from '../belongings.js'
import { age, bytes, clock, count, counted, date, duration, short, visible } from '../format.js'
import { h, html } from '../lib/preact.js'
import { bans, imposeButton, kickButton, liftButton, mutes, sayButton, termsOf } from '../moderate.js'
import { facts, note, objectLink, section, sessionLink, shortIDs, tag, trouble } from '../parts.js'
import { usePoll } from '../poll.js'
import { inspect, link } from '../route.js'
import { buttons, heading, linkButton } from './frame.js'
import { loginsSection } from './logins.js'
import { PlayerRecord } from './record.js'

/** @import * as T from '../shapes.js' */

/** @param {T.Session} s */
export const stateTag = s => tag(s.state, s.state === 'playing' ? 'good' : s.state === 'paused' || s.state === 'away' ? 'warn' : '')

/** @param {{id: string}} props */
export function SessionPanel({ id }) {
  const { data, error } = usePoll([id], () => api.eyes(id), 1000)
  const ended = error?.status === 404
  const ends = usePoll([id, ended], () => ended ? api.sessionEnds({ player: id, limit: 1 }) : undefined, 0, { final: true })
  const s = data?.session, end = ends.data?.ends[0]
  const name = (s ?? end)?.name || `Session ${short(id)}`
  const account = (s ?? end)?.account
  return [
    heading(name, ended ? tag('offline') : s && stateTag(s)),
    ended ? note('', end ? `The session ended at ${clock(end.at)}: ${endText(end)}` : 'There is no such session now.') : trouble(error),
    html`<section class="stack">
      ${buttons(
        s && !ended && [linkButton('Look through their eyes', link('map', { eyes: s.id, session: s.id })), sayButton(s.id, name), kickButton(s.id, name)],
        (account || !ended) && api.may('moderator') && imposeButton(mutes, account || id, name),
        account && imposeButton(bans, account, name),
      )}
      ${facts([['Account', account && html`<a href=${inspect('account', account)}><bdi>${(s ?? end)?.name || short(account)}</bdi></a>`], ...s && !ended ? connection(s) : []])}
    </section>`,
    data && !ended && [
      section('Owns', list(data.session.owns.map(o => html`${objectLink(o)} <span class="dim">${o.class}, zone ${o.zone}</span>`), 'Nothing.')),
      section('Interests', list(data.interests.slice(0, 50).map(i => shortIDs(i.text)), 'None, so it sees only what it owns.')),
      section(`Sees ${counted(data.objects.length, 'object')} in ${counted(data.zones.length, 'zone')}`,
        buttons(...[...Map.groupBy(data.objects, o => o.class)].map(([of, all]) => tag(`${count(all.length)} ${of}`))),
        buttons(linkButton('Messages', link('messages', { from: data.session.id, session: id })), linkButton('Changes', link('history', { by: data.session.id, session: id }))),
      ),
    ],
  ]
}

/** @type {(s: T.Session) => Parameters<typeof facts>[0]} */
const connection = s => [
  ['Session', html`<code>${short(s.id)}</code>, for ${age(s.since)}`],
  ['Connection', s.address ? `${s.carrier} from ${s.address}` : s.carrier],
  ['Daemon', s.daemon],
  ['Round trip', s.rtt_ms > 0 && duration(s.rtt_ms)],
  ['Out', `${bytes(s.out_rate)}/s, ${bytes(s.bytes_out)} in all`],
  ['In', `${bytes(s.in_rate)}/s, ${bytes(s.bytes_in)} in all`],
  ['Backlog', s.backlog > 0 && bytes(s.backlog)],
  ['Budget', s.budget > 0 && html`${bytes(s.budget)}/s ${s.slow_link && tag('slow link', 'warn')}`],
  ['Less detail', s.reduced_zones > 0 && `${s.reduced_zones} of ${counted(s.zones, 'zone')}`],
  ['Held back', s.waiting_zones > 0 && `${counted(s.waiting_zones, 'zone')}, for up to ${duration(s.lag_ms)}`],
  ['Missed', s.missed > 0 && counted(s.missed, 'event')],
  ['Schema', s.old_schema && tag('older than the server\'s', 'warn')],
]

/** @param {T.SessionEnd} end */
export const endText = end => end.cause + (end.text ? ` (${end.text})` : '')

/** @type {(items: import('../lib/preact.js').Content[], empty: string) => import('../lib/preact.js').Content} */
const list = (items, empty) => items.length ? html`<ul>${items.map(item => html`<li class="text">${item}</li>`)}</ul>` : html`<p class="dim">${empty}</p>`

/** @param {T.Ban} ban */
export const banText = ban => `Banned ${ban.until ? `until ${date(ban.until)}` : 'forever'}: ${ban.reason}`

/** @param {T.Mute} mute */
export const muteText = mute => `Muted ${mute.until ? `until ${date(mute.until)}` : 'forever'}: ${mute.reason}`

/** @param {{id: string}} props */
export function AccountPanel({ id }) {
  const { data: a, error } = usePoll([id], () => api.account(id), 3000)
  const online = usePoll([id], () => api.sessions({ player: id }), 3000)
  const ends = usePoll([id], () => api.sessionEnds({ player: id, limit: 5 }), 3000)
  const owned = usePoll([id], () => api.may('moderator') ? api.accountObjects(id) : undefined, 10_000, { costly: true })
  const name = a?.name || `Account ${short(id)}`
  return [
    heading(name, tag('account'), a?.ban && tag('banned', 'bad')),
    trouble(error, online.data?.silent),
    a?.ban && note('bad', banText(a.ban)),
    a?.mute && note('warn', muteText(a.mute)),
    a && [
      html`<section class="stack">
        ${buttons(
          a.sessions > 0 && [linkButton('Look through their eyes', link('map', { eyes: a.id, account: a.id })), sayButton(a.id, name), kickButton(a.id, name)],
          imposeButton(mutes, a.id, name, termsOf(a.mute)),
          a.mute && liftButton(mutes, a.id, name, termsOf(a.mute)),
          imposeButton(bans, a.id, name, termsOf(a.ban)),
          a.ban && liftButton(bans, a.id, name, termsOf(a.ban)),
        )}
        ${facts([
          ['ID', html`<code>${a.id}</code>`],
          ['Created', date(a.created)],
          ['Roles', a.roles.join(', ')],
          ['Password', a.password ? 'set' : 'none'],
          ['Devices', a.devices.map(d => visible(d.name || 'unnamed')).join(', ')],
        ])}
      </section>`,
      api.may('moderator') && h(PlayerRecord, { key: a.id, id: a.id, name }),
      (owned.data || owned.error) && section('Stored objects',
        trouble(owned.error),
        owned.data && list(owned.data.objects.slice(0, 50).map(o => html`${objectLink(o)} <span class="dim">${o.class}</span>`), 'None.'),
        owned.data && owned.data.objects.length > 50 && html`<p class="dim">${count(owned.data.objects.length - 50)} more: see otpd account objects.</p>`,
        buttons(linkButton('Changes by this player', link('history', { by: a.id, account: a.id })),
          api.may('support') && linkButton('Ledger', link('ledger', { player: a.id, account: a.id }))),
      ),
      api.may('moderator') && loginsSection(a),
      section('Sessions', list(online.data?.sessions.map(s => html`${sessionLink(s.id)} <span class="dim">${s.carrier}, for ${age(s.since)}</span>`) ?? [], 'Offline.')),
      section('Ended sessions', list(ends.data?.ends.map(e => html`<span class="dim">${clock(e.at)}</span> ${endText(e)}`) ?? [], 'None that the daemons remember.')),
      section('All data', buttons(...dataButtons(a.id, name))),
    ],
  ]
}
