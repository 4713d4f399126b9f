import * as api from '../api.js'
import { clock, count, counted, show } from '../format.js'
import { refreshes, useStale } from '../freshness.js'
import { h, html, useEffect, useMemo, useState } from '../lib/preact.js'
import { bar, channel, chip, filter, note, objectLink, shortIDs, spacer, tag, trouble } from '../parts.js'
import { usePoll } from '../poll.js'
import { adjust, here, route } from '../route.js'
import { Table } from '../table.js'

/** @import { TraceMessage, TracePart } from '../shapes.js' */
/** @typedef {TraceMessage & {n: number}} Row */

const kept = 5000

/** @param {TracePart} part */
const values = part => [
  part.step, part.location && shortIDs(part.location),
  ...part.values.map(v => `${v.field} ${v.hidden ? `(${v.hidden})` : v.value === undefined ? `(${v.bytes} bytes)` : show(v.value)}`),
].filter(Boolean).join(' ')

/** @param {Row} m */
function content(m) {
  const text = m.parts.map(values).join('; ') + (m.omitted ? `; and ${m.omitted} more` : '')
  return m.error ? html`<span class="bad" title=${m.error}>${m.error}</span>` : html`<code title=${text}>${text}</code>`
}

/** @type {import('../table.js').Column<Row>[]} */
const columns = [
  { title: 'Time', width: 96, cell: m => html`${clock(m.time)}<span class="dim">.${String(Date.parse(m.time) % 1000).padStart(3, '0')}</span>` },
  { title: 'Message', width: 150, cell: m => html`<span title=${m.sent ? 'Sent by the state server' : 'Received by the state server'}>${tag(m.sent ? 'out' : 'in', m.sent ? '' : 'accent')} ${m.type}</span>` },
  { title: 'Object', width: 90, grow: 1, cell: ({ parts: [p] }) => p && objectLink({ ...p, id: p.object }) },
  { title: 'Content', width: 160, grow: 5, cell: content },
  { title: 'From or to', width: 130, grow: 2, cell: m => m.sent ? html`<span title=${m.to.join('\n')}>${shortIDs(m.to.join(', '))}</span>` : channel(m.from) },
  { title: 'Cause', width: 46, cell: m => html`<a href=${here({ cause: m.cause })} title="Only this request, and what followed from it">follow</a>` },
]

export function MessagesView() {
  const { of, from, class: inClass, field, zone, cause } = route.value.params
  const [paused, pause] = useState(false)
  const query = { object: of, session: from, class: inClass, field, zone }
  const log = useMemo(() => ({ cursor: '', rows: /** @type {Row[]} */ ([]), count: 0, dropped: 0, gap: '' }), [JSON.stringify(query)])
  const stopped = paused || !!cause // following a cause must not let its messages scroll out
  useStale(useMemo(() => stopped ? Date.now() : undefined, [stopped]))
  const refreshed = refreshes.use(), opened = useMemo(() => refreshed, [])
  useEffect(() => {
    if (refreshed === opened) return
    pause(false)
    adjust({ cause: '' })
  }, [refreshed])
  const { data, error } = usePoll([query, stopped], async () => {
    if (stopped) return undefined
    const { cursor } = log
    const answer = await api.trace({ ...query, cursor })
    if (log.cursor === cursor) { // else a request that overlapped with this one has brought the same messages
      log.cursor = answer.cursor
      if (answer.gap) log.gap = clock(Date.now())
      log.dropped += answer.dropped
      log.rows = [...answer.messages.map(m => ({ ...m, n: log.count++ })).toReversed(), ...log.rows].slice(0, kept)
    }
    return answer
  }, 700, { delay: 250 })
  const rows = cause ? log.rows.filter(m => m.cause === cause).toReversed() : log.rows
  return [
    bar('Messages',
      filter('class', 'Class', 10), filter('field', 'Field', 10), chip('of', 'Object'), chip('from', 'Session'), chip('zone', 'Zone'), chip('cause', 'Cause'),
      spacer(),
      html`<span class="dim">${counted(rows.length, 'message')}</span>`,
      html`<button disabled=${!!cause} onClick=${() => pause(!paused)}><span class="dot ${stopped ? 'dim' : 'good'}" />${stopped ? 'Resume' : 'Pause'}</button>`,
    ),
    trouble(error, data?.silent),
    log.gap && note('', `The trace was interrupted, so messages before ${log.gap} may be missing.`),
    log.dropped > 0 && note('', `${count(log.dropped)} messages came too fast to keep. A narrower filter shows all of its messages.`),
    h(/** @type {typeof Table<Row>} */ (Table), { key: 'table', label: 'Messages', columns, rows, id: m => m.n, empty: stopped ? 'No messages.' : 'Waiting for messages.' }),
  ]
}
