import * as api from '../api.js'
import { restoreButton } from '../belongings.js'
import { age, bytes, clock, count, counted, date, duration, inOrder, matches, short } from '../format.js'
import { banText, endText, muteText, stateTag } from '../inspect/player.js'
import { h, html } from '../lib/preact.js'
import { maintenanceButton } from '../maintenance.js'
import { sayButton } from '../moderate.js'
import { bar, choice, filter, more, objectLink, spacer, tag, trouble, unsearched } from '../parts.js'
import { usePages, usePoll } from '../poll.js'
import { inspect, route } from '../route.js'
import { Table } from '../table.js'

/** @import { Account, Session, SessionEnd } from '../shapes.js' */

/** @param {{id: string, name: string}} s */
const name = s => s.name || html`<span class="dim">${short(s.id)}</span>`

/** @type {import('../table.js').Column<Session>[]} */
const sessionColumns = [
  { title: 'Account', width: 100, grow: 2, cell: name, sort: s => s.name },
  { title: 'State', width: 76, cell: stateTag, sort: s => s.state },
  { title: 'Owns', width: 90, grow: 2, cell: s => s.owns[0] && html`${objectLink(s.owns[0])}${s.owns_count > 1 && ` +${s.owns_count - 1}`}` },
  { title: 'Round trip', width: 76, number: true, cell: s => s.rtt_ms > 0 && duration(s.rtt_ms), sort: s => s.rtt_ms },
  { title: 'Out', width: 70, number: true, cell: s => `${bytes(s.out_rate)}/s`, sort: s => s.out_rate },
  { title: 'In', width: 66, number: true, cell: s => `${bytes(s.in_rate)}/s`, sort: s => s.in_rate },
  { title: 'Backlog', width: 62, number: true, cell: s => html`<span class=${s.backlog > 10_000 ? 'warn' : 'dim'}>${bytes(s.backlog)}</span>`, sort: s => s.backlog },
  { title: 'Sees', width: 48, number: true, cell: s => count(s.sees), sort: s => s.sees },
  { title: 'Online', width: 56, number: true, cell: s => age(s.since), sort: s => -Date.parse(s.since) },
  { title: 'Carrier', width: 90, cell: s => s.carrier, sort: s => s.carrier },
  { title: 'Address', width: 110, grow: 1, cell: s => s.address, sort: s => s.address },
  { title: 'Daemon', width: 70, grow: 1, cell: s => s.daemon, sort: s => s.daemon },
]

/** @type {import('../table.js').Column<SessionEnd>[]} */
const endColumns = [
  { title: 'Ended', width: 66, cell: e => clock(e.at) },
  { title: 'Account', width: 100, grow: 1, cell: name, sort: e => e.name },
  { title: 'Reason', width: 160, grow: 3, cell: endText, sort: e => e.cause },
  { title: 'Lasted', width: 60, number: true, cell: e => duration(Date.parse(e.at) - Date.parse(e.since)) },
  { title: 'Carrier', width: 90, cell: e => e.carrier, sort: e => e.carrier },
  { title: 'Address', width: 110, grow: 1, cell: e => e.address, sort: e => e.address },
  { title: 'Daemon', width: 70, grow: 1, cell: e => e.daemon, sort: e => e.daemon },
]

const mostEnds = 1000

export function SessionsView() {
  const { q, show, session } = route.value.params
  const ended = show === 'ended'
  const online = usePoll([q, ended], () => ended ? undefined : api.sessions({ search: q, sort: 'name', limit: 10000 }), 2000, { keep: true, delay: 150 })
  const ends = usePoll([ended], () => ended ? api.sessionEnds({ limit: mostEnds }) : undefined, 2000)
  const list = online.data
  const common = { id: (/** @type {{id: string}} */ s) => s.id, href: (/** @type {{id: string}} */ s) => inspect('session', s.id), selected: session }
  return [
    bar('Sessions',
      filter('q', 'Name, address or ID', 22),
      choice('show', 'Which sessions', [['', 'Online'], ['ended', 'Ended']]),
      spacer(),
      list && html`<span class="dim">${list.sessions.length < list.online && `${count(list.sessions.length)} of `}${count(list.online)} online</span>`,
      sayButton('', 'all players'),
      maintenanceButton(),
    ),
    trouble(online.error ?? ends.error, (list ?? ends.data)?.silent),
    ended
      ? h(/** @type {typeof Table<SessionEnd>} */ (Table), {
        ...common, key: 'ended', label: 'Ended sessions', columns: endColumns, rows: ends.data?.ends.filter(e => matches(q?.trim(), e.name, e.address, e.id, e.account)),
        empty: q ? `None of the last ${count(mostEnds)} ended sessions matches.` : 'No session has ended.',
      })
      : h(/** @type {typeof Table<Session>} */ (Table), {
        ...common, key: 'online', label: 'Sessions', columns: sessionColumns, rows: list?.sessions,
        empty: q ? 'No session matches. Players who are offline are under Accounts.' : 'Nobody is online.',
      }),
  ]
}

/** @param {string} character */
const plays = character => html`<span class="dim">, plays <bdi>${inOrder(character)}</bdi></span>`

/** @type {import('../table.js').Column<Account>[]} */
const accountColumns = [
  { title: 'Name', width: 120, grow: 1, cell: a => [name(a), a.character && plays(a.character)] },
  { title: 'State', width: 70, cell: a => a.ban ? tag('banned', 'bad') : a.sessions ? tag('online', 'good') : tag('offline') },
  { title: 'Created', width: 156, cell: a => date(a.created) },
  { title: 'Roles', width: 80, grow: 1, cell: a => a.roles.join(', ') },
  { title: 'Ban or mute', width: 80, grow: 3, cell: a => a.ban ? banText(a.ban) : a.mute && muteText(a.mute) },
]

export function AccountsView() {
  const { q, account } = route.value.params
  const pages = usePages([q], async after => {
    const { accounts, next, skipped } = await api.accounts({ search: q, after, limit: 200 })
    return { rows: accounts, next, skipped }
  }, 10000, { costly: true }) // a search reads whole tables
  const rows = pages.rows && [...new Map(pages.rows.map(a => [a.id, a])).values()] // a later page may repeat one
  return [
    bar('Accounts', filter('q', 'Account or character', 22), spacer(), rows && html`<span class="dim">${counted(rows.length, 'account')}</span>`, more(pages.more), restoreButton('', 'a player')),
    trouble(pages.error),
    h(/** @type {typeof Table<Account>} */ (Table), {
      key: 'table', label: 'Accounts', columns: accountColumns, rows, id: a => a.id, href: a => inspect('account', a.id), selected: account,
      empty: pages.more ? 'Nothing so far. Load more to search further.'
        : `No account matches.${unsearched(pages.skipped, 'your role does not see whose they are')}`,
    }),
  ]
}
