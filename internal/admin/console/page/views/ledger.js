import * as api from '../api.js'
import { whatChanged, who } from '../changes.js'
import { count, date } from '../format.js'
import { h, html, useEffect } from '../lib/preact.js'
import { bar, chip, choice, more, note, objectLink, shortIDs, spacer, tag, trouble, typed } from '../parts.js'
import { usePages } from '../poll.js'
import { adjust, inspect, link, route } from '../route.js'
import { signal } from '../signal.js'
import { Table } from '../table.js'

/** @import { Content } from '../lib/preact.js' */
/** @import { Ledger, LedgerEntry } from '../shapes.js' */

/** @param {LedgerEntry} e */
function change(e) {
  return [
    e.merged && [tag('merged', 'warn', 'It stands for several changes while the database was away'), ' '],
    e.kind !== 'set' && e.field && [tag(e.kind, e.kind === 'delete' ? 'bad' : ''), ' '],
    whatChanged(e),
  ]
}

/** @param {LedgerEntry} e */
function amount({ amount: n }) {
  return n && html`<span class=${n > 0 ? 'good' : 'bad'}>${n > 0 ? '+' : ''}${Number.isInteger(n) ? count(n) : n}</span>`
}

/** @type {(params: Record<string, string>, hint: string, text: string) => Content} */
const search = (params, hint, text) => html`<a href=${link('ledger', params)} title=${hint}>${text}</a>`

/** @type {import('../table.js').Column<LedgerEntry>[]} */
const columns = [
  { title: 'Time', width: 156, cell: e => date(e.time) },
  { title: 'Object', width: 80, grow: 1, cell: e => objectLink({ ...e, id: e.object }) },
  { title: 'Change', width: 150, grow: 3, cell: change },
  { title: 'Amount', width: 70, cell: amount },
  { title: 'By', width: 105, grow: 3, cell: who },
  { title: 'With', optional: true, width: 80, grow: 1, cell: e => e.others?.map((o, i) => [i > 0 && ', ', objectLink(o)]) },
  { title: 'Zone', optional: true, width: 70, cell: e => e.location && search({ zone: e.location }, 'All entries of this zone', shortIDs(e.location)) },
  {
    title: 'All of its',
    width: 140,
    cell: e => [
      search({ of: e.object }, 'All entries of this object', 'object'), ' · ',
      search({ with: e.id }, 'All entries of this transaction', 'transaction'),
    ],
  },
]

/**
 * An input that sets a parameter at Enter, and not at each key: a search is audited. It keeps what is being typed
 * while the page renders, until the parameter changes.
 * @type {(param: string, label: string, size: number, hint?: string) => Content}
 */
function criterion(param, label, size, hint = undefined) {
  const value = route.value.params[param] ?? ''
  /** @param {Event} e */
  const apply = e => adjust({ [param]: typed(e).trim() })

  return html`<input type="search" key="${param}=${value}" size=${size} placeholder=${label} aria-label=${label}
    title=${hint} spellcheck=${false} defaultValue=${value} onChange=${apply} />`
}

/**
 * Reads a date or a time of day in the operator's time zone. The daemon would take it for UTC.
 * @param {string | undefined} text
 */
function localTime(text) {
  const [, day, time] = /^(\d{4}-\d\d-\d\d)?[ T]?(\d\d?:\d\d(?::\d\d)?)?$/.exec(text ?? '') ?? []
  if (!day && !time) return text

  const [hours = 0, minutes = 0, seconds = 0] = time?.split(':').map(Number) ?? []
  const at = day ? new Date(`${day}T00:00`) : new Date()
  if (Number.isNaN(at.getTime()) || hours > 23 || minutes > 59) return text // the daemon says what is wrong

  at.setHours(hours, minutes, seconds, 0)
  if (!day && at > new Date()) at.setDate(at.getDate() - 1)
  return at.toISOString()
}

/** @param {Ledger} page */
function noEntries({ fields, keep, oldest }) {
  if (!fields.length) return 'No entries: the game gives no field the keyword ledger.'

  const begins = oldest ? `, and begins at ${date(oldest)}` : ''
  return `No entry matches. The ledger keeps the changes of ${fields.join(', ')} for ${keep}${begins}.`
}

const pageRows = 200
const emptyText = signal('')
const timeHint = '2026-12-25, 2026-12-25 20:14, or a duration before now such as 7d'

export function LedgerView() {
  const { player, of, zone, class: inClass, field, kind, with: entry, since, until } = route.value.params
  const query = { player, object: of, zone, class: inClass, field, kind, with: entry, since, until }
  const pages = usePages([query], async after => {
    const period = { since: localTime(since), until: localTime(until) }
    const page = await api.ledger({ ...query, ...period, after, limit: pageRows, wait: '2s' })
    emptyText.set(page.reached ? 'Nothing found so far.' : noEntries(page))
    return { rows: page.entries, next: page.next, reached: page.reached }
  }, 0)

  // A long search goes on by itself until it has a page.
  const searching = Boolean(pages.reached) && (pages.rows?.length ?? 0) < pageRows
  useEffect(() => {
    if (searching) pages.more?.()
  }, [searching, pages.rows])

  return [
    bar('Ledger',
      criterion('player', 'Player', 11), criterion('of', 'Object', 8, 'An id'), criterion('zone', 'Zone', 7, 'PARENT/ZONE'),
      criterion('field', 'Field', 7, 'A name, or one key of a map: Bag.crown'),
      criterion('since', 'Since', 11, timeHint), criterion('until', 'Until', 11, timeHint),
      choice('kind', 'Kind', [['', 'All kinds'], ['set', 'Changes'], ['create', 'Creations'], ['delete', 'Deletions']]),
      chip('class', 'Class'), chip('with', 'Transaction of'),
      spacer(),
      !searching && more(pages.more),
    ),
    trouble(pages.error),
    pages.reached && note('', `Searched back to ${date(pages.reached)}${searching ? '…' : '.'}`),
    h(/** @type {typeof Table<LedgerEntry>} */ (Table), {
      key: 'table', label: 'Ledger', columns, rows: pages.rows, id: e => e.id, href: e => inspect('object', e.object),
      empty: emptyText.value,
    }),
  ]
}
