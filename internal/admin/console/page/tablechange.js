// The dialogs that push a version of a table or take one back. Both show a preview, and apply only what it has shown.
import * as api from './api.js'
import { count, counted, inOrder, weekdayAndDate } from './format.js'
import { h, html, useState } from './lib/preact.js'
import { Ask, grid, note, sentence, tag, typed } from './parts.js'
import { usePoll } from './poll.js'

/** @import { Content } from './lib/preact.js' */
/** @import { Polled } from './poll.js' */
/** @import { TableChange, TableDiff, TableRow } from './shapes.js' */

/** @param {TableChange} c */
const start = c => c.from ? `from ${weekdayAndDate(c.from)}` : 'at once'

/** @type {(listed: number, all: number) => Content} */
const andMore = (listed, all) => all > listed && html`<p class="dim">And ${count(all - listed)} more.</p>`

/** @param {TableChange} c */
const problems = c => [
  note('bad', `The file has ${counted(c.problem_count, 'problem')}. Correct it, and choose it again.`),
  grid(['#Row', 'Column', 'Problem'], c.problems.map(p => [
    p.row ? String(p.row) : '',
    p.letter && p.column ? `${p.letter} (${p.column})` : p.letter ?? p.column ?? '',
    html`<span class="text">${inOrder(p.text)}</span>`,
  ])),
  andMore(c.problems.length, c.problem_count),
]

/** @param {string} text */
const cell = text => text ? html`<bdi>${inOrder(text)}</bdi>` : html`<span class="dim">empty</span>`

/** @param {TableRow} row */
const cells = row => row.cells.map(c => html`<div class="text"><span class="dim">${c.column}</span>${' '}
  ${row.kind !== 'added' && cell(c.old)}${row.kind === 'changed' && ' → '}${row.kind !== 'removed' && cell(c.new)}</div>`)

/** @param {TableDiff} d */
const differences = d => [
  html`<p>Rows: ${count(d.added)} added, ${count(d.removed)} removed, ${count(d.changed)} changed.${' '}
    ${d.reordered && 'Their order changes.'}</p>`,
  d.rows.length > 0 && grid(['', 'Key', 'Cells'], d.rows.map(row => [
    tag(row.kind, row.kind === 'removed' ? 'bad' : ''), html`<span class="text">${cell(row.key)}</span>`, cells(row),
  ])),
  andMore(d.rows.length, d.added + d.removed + d.changed),
]

/** @type {(preview: Polled<TableChange>, unchanged: (c: TableChange) => string) => Content} */
function showPreview({ data: c, error }, unchanged) {
  if (error) return note('bad', sentence(error.message))
  if (!c) return html`<p class="dim">Checking…</p>`
  if (c.problem_count) return problems(c)
  if (c.old === c.new) return note('', unchanged(c))

  return [
    note('accent', `Version ${c.new} takes the place of version ${c.old}, ${start(c)}.`),
    c.next?.from && note('warn', `This lasts only until ${weekdayAndDate(c.next.from)}, when version ${c.next.number} replaces all rows.`),
    differences(c.diff),
  ]
}

/**
 * Asks for a preview, and again after each refusal, so that the dialog then shows what is in force.
 * @type {(key: unknown[], load: () => Promise<TableChange> | undefined) => Polled<TableChange>}
 */
const usePreview = (key, load) => usePoll([...key, api.changes.use()], load, 0, { delay: 200, final: true })

/** @param {{table: string}} props */
export function PushDialog({ table }) {
  const [file, setFile] = useState(/** @type {{name: string, body: Blob, read: number} | undefined} */ (undefined))
  const [later, setLater] = useState(false)
  const [time, setTime] = useState('')

  const at = later && time ? new Date(time).toISOString() : undefined
  const complete = file && (!later || at)
  const preview = usePreview([file?.read, later, at], () =>
    complete ? api.pushTable(table, file.body, { file: file.name, at, dry_run: true }) : undefined)
  const shown = preview.error ? undefined : preview.data

  /** The page keeps a copy, so it pushes what it has shown, also if the file is saved again. @param {Event} e */
  async function onChoose(e) {
    const input = /** @type {HTMLInputElement} */ (e.currentTarget)
    const chosen = input.files?.[0]
    if (!chosen) return
    setFile({ name: chosen.name, body: new Blob([await chosen.arrayBuffer()]), read: performance.now() })
    input.value = '' // or else choosing the corrected file would not count as a change
  }

  return h(Ask, {
    heading: `Push a version of ${table}`,
    verb: 'Push',
    disabled: !shown || shown.problem_count > 0 || shown.old === shown.new,
    content: html`
      <div class="row wrap">
        <label class="button">Choose a CSV or JSON file<input class="covered" type="file" onChange=${onChoose} /></label>
        <span class="text">${inOrder(file?.name ?? '')}</span>
      </div>
      <div class="row wrap">
        <select aria-label="Start" onChange=${(/** @type {Event} */ e) => setLater(typed(e) === 'later')}>
          <option value="now">Start at once</option><option value="later">Start later</option>
        </select>
        ${later && html`<input type="datetime-local" aria-label="Start time" required max="9999-12-31T23:59"
          onInput=${(/** @type {Event} */ e) => setTime(typed(e))} />
          <span class="dim">in ${Intl.DateTimeFormat().resolvedOptions().timeZone}</span>`}
      </div>
      ${complete && showPreview(preview, c => `Version ${c.old} has these rows already, so there is nothing to push.`)}`,
    async action() {
      if (!file || !shown) throw new Error('Wait for the preview.')
      const done = await api.pushTable(table, file.body, { file: file.name, at, seen: shown.seen })
      return `Version ${done.new} of ${table} starts ${done.from ? `on ${weekdayAndDate(done.from)}` : 'at once'}.`
    },
  })
}

/** @param {{table: string, version: number}} props */
export function RollbackDialog({ table, version }) {
  const preview = usePreview([table, version], () => api.takeBack(table, version, { dry_run: true }))
  const shown = preview.error ? undefined : preview.data

  return h(Ask, {
    heading: `Take back version ${version} of ${table}`,
    verb: 'Take back',
    danger: true,
    disabled: !shown,
    content: showPreview(preview, () => 'A later version has replaced this one, so players notice nothing.'),
    async action() {
      if (!shown) throw new Error('Wait for the preview.')
      await api.takeBack(table, version, { seen: shown.seen })
      return `Version ${version} of ${table} is taken back.`
    },
  })
}
