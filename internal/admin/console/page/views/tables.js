// The game's tables: their versions and columns, and pushing a file.
import * as api from '../api.js'
import { count, inOrder, weekdayAndDate } from '../format.js'
import { h, html } from '../lib/preact.js'
import { bar, card, choice, dialog, grid, note, saveFile, sentence, spacer, tag, trouble } from '../parts.js'
import { useAction, usePoll } from '../poll.js'
import { route } from '../route.js'
import { PushDialog, RollbackDialog } from '../tablechange.js'

/** @import { Content } from '../lib/preact.js' */
/** @import { Tone } from '../parts.js' */
/** @import { Table, TableVersion } from '../shapes.js' */

/** @type {Record<string, Tone>} */
const tones = { 'in force': 'good', waiting: 'accent' }

/** @type {(table: Table, download: (version: number) => void) => Content} */
function versions(table, download) {
  /** @param {TableVersion} v */
  const takeBack = v => v.number > 0 && v.state !== 'taken back' && html`<button class="small"
    onClick=${() => dialog.set(h(RollbackDialog, { table: table.name, version: v.number }))}>Take back</button>`

  return grid(['#Version', 'State', 'From', '#Rows', 'Pushed by', 'File', ''], table.versions.map(v => [
    String(v.number),
    tag(v.state, tones[v.state]),
    v.from ? weekdayAndDate(v.from) : '',
    count(v.rows),
    v.operator ?? '',
    v.number ? inOrder(v.file ?? '') : html`<span class="dim">shipped with the game</span>`,
    html`<div class="row pinned"><button class="small" onClick=${() => download(v.number)}>Download</button>${takeBack(v)}</div>`,
  ]))
}

/** @param {Table} table */
const columns = table => grid(['Column', 'Type and limits', 'If empty', 'Players'], table.columns.map((c, i) => [
  [c.name, ' ', i === 0 && tag('key')],
  html`<code>${c.type}</code>`,
  c.default ?? '',
  c.clients ? 'see it' : html`<span class="dim">do not see it</span>`,
]))

export function TablesView() {
  const allowed = api.may('designer')
  const { data, error } = usePoll([allowed], () => allowed ? api.tables() : undefined, 3000)
  const saving = useAction()
  const chosen = route.value.params.table
  const table = chosen ? data?.tables.find(t => t.name === chosen) : data?.tables[0]

  /** @type {(name: string, version: number) => void} */
  const download = (name, version) => void saving.run(async () => {
    saveFile(`${name}-${version}.csv`, await api.tableFile(name, version))
  })

  /** @type {Content} */
  let missing = chosen ? `No process of the game has the table ${chosen}.` : 'No process of the game has a table.'
  if (!allowed) missing = 'Tables need the role designer or developer.'

  return [
    bar('Tables',
      !!data?.tables.length && choice('table', 'Table', data.tables.map(t => [t.name, t.name])),
      spacer(),
      table && html`<button class="primary" onClick=${() => dialog.set(h(PushDialog, { table: table.name }))}>Push a file</button>`,
    ),
    trouble(error ?? saving.error),
    data?.unserved.map(reason => note('', sentence(`${reason}.`))),
    table
      ? html`<div class="scroll stack" tabindex="-1">
          ${card('Versions',
            html`<p class="dim">To change the table, download a version, edit it in a spreadsheet, and push the file.</p>`,
            versions(table, version => download(table.name, version)),
          )}
          ${card('Columns', columns(table))}
        </div>`
      : (data || !allowed) && html`<p class="empty">${missing}</p>`,
  ]
}
