import * as api from '../api.js'
import { undoButton, whatChanged, who } from '../changes.js'
import { clock, counted, date, isRecord, show } from '../format.js'
import { refresh } from '../freshness.js'
import { h, html } from '../lib/preact.js'
import { bar, chip, filter, more, objectLink, plain, shortIDs, spacer, tag, trouble } from '../parts.js'
import { usePages } from '../poll.js'
import { adjust, inspect, link, route } from '../route.js'
import { Table } from '../table.js'

/** @import { AuditEntry, Change } from '../shapes.js' */

/** @type {import('../table.js').Column<Change>[]} */
const changeColumns = [
  { title: 'Time', width: 66, cell: c => html`<a href=${link('map', { at: c.time, object: c.object })} title="The map at this time">${clock(c.time)}</a>` },
  { title: 'Object', width: 90, grow: 1, cell: c => objectLink({ ...c, id: c.object }) },
  { title: 'Change', width: 170, grow: 4, cell: whatChanged },
  { title: 'By', width: 100, grow: 2, cell: who },
  { title: 'Cause', width: 46, cell: c => html`<a href=${link('history', { cause: c.cause })} title="All changes of this request or handler">follow</a>` },
  { title: '', width: 68, cell: undoButton },
]

export function HistoryView() {
  const { of, class: inClass, field, zone, cause, by, since, until, paused } = route.value.params
  const query = { object: of, class: inClass, field, zone, cause, by, since, until }
  const pages = usePages([query], async before => {
    const { changes, more: hasMore, silent } = await api.past({ ...query, before, limit: 300 })
    return { rows: changes, next: hasMore ? changes.at(-1)?.id : undefined, silent }
  }, paused ? 0 : 2000)
  const stopped = !!paused || pages.extended

  function toggle() {
    adjust({ paused: stopped ? '' : 'yes' })
    if (stopped) refresh()
  }

  return [
    bar('History',
      filter('class', 'Class', 10), filter('field', 'Field', 10),
      chip('of', 'Object'), chip('zone', 'Zone'), chip('by', 'By'), chip('cause', 'Cause'), chip('since', 'Since'), chip('until', 'Until'),
      spacer(),
      pages.rows && html`<span class="dim">${counted(pages.rows.length, 'change')}</span>`,
      more(pages.more),
      html`<button onClick=${toggle}><span class="dot ${stopped ? 'dim' : 'good'}" />${stopped ? 'Resume' : 'Pause'}</button>`,
    ),
    trouble(pages.error, pages.silent),
    h(/** @type {typeof Table<Change>} */ (Table), {
      key: 'table', label: 'Changes', columns: changeColumns, rows: pages.rows, id: c => c.id, href: c => inspect('object', c.object), empty: 'No change matches.',
    }),
  ]
}

/**
 * Replaces the {value} and {hidden} in an entry's fields with what they contain.
 * @param {unknown} fields
 */
function unwrapped(fields) {
  /** @param {unknown} v */
  const plain = v => isRecord(v) && Object.keys(v).every(key => key === 'value' || key === 'hidden') ? (v.hidden ? `(${v.hidden})` : v.value) : v
  return isRecord(fields) ? Object.fromEntries(Object.entries(fields).map(([name, v]) => [name, plain(v)])) : fields
}

/** @param {AuditEntry} e */
function details(e) {
  const text = [e.old, e.new].filter(v => v !== undefined).map(v => show(unwrapped(v))).join(' → ')
  return html`<span title=${[e.error, text].filter(Boolean).join('\n')}>${e.error && html`<span class="bad">${e.error} </span>`}<code>${text}</code></span>`
}

/** @param {AuditEntry} e */
function targetOf({ action, target, name }) {
  if (name) return html`${objectLink({ id: target, name })} <span class="dim">${shortIDs(target)}</span>`
  if (/^(object |undo)/.test(action)) return objectLink({ id: target })
  return html`<span title=${target}>${plain(shortIDs(target))}</span>`
}

/** @type {import('../table.js').Column<AuditEntry>[]} */
const auditColumns = [
  { title: 'Time', width: 156, cell: e => date(e.time) },
  { title: 'Operator', width: 80, grow: 1, cell: e => e.operator },
  { title: 'Action', width: 110, cell: e => e.action },
  { title: 'Target', width: 110, grow: 3, cell: targetOf },
  { title: 'Outcome', width: 68, cell: e => tag(e.outcome, e.outcome === 'done' ? 'good' : e.outcome === 'refused' ? 'bad' : 'warn') },
  { title: 'Old and new', width: 160, grow: 6, cell: details },
  { title: 'Address', width: 110, cell: e => html`<span class="dim">${e.address}</span>` },
]

export function AuditView() {
  const { operator, action, target } = route.value.params
  const pages = usePages([operator, action, target], async after => {
    const { entries, next } = await api.audit({ operator, action, target, partial: true, after, limit: 200 })
    return { rows: entries, next }
  }, 5000, { costly: true })
  const none = operator || action || target
    ? 'No entry matches.' : 'No entries. Every change by an operator is logged here.'
  return [
    bar('Audit log', filter('operator', 'Operator'), filter('action', 'Action'), filter('target', 'Target'), spacer(), more(pages.more)),
    trouble(pages.error),
    h(/** @type {typeof Table<AuditEntry>} */ (Table), {
      key: 'table', label: 'Audit log', columns: auditColumns, rows: pages.rows, id: e => e.id,
      empty: pages.more ? 'Nothing so far. Load more to search further.' : none,
    }),
  ]
}
