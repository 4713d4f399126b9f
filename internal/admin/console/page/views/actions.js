// The objects of the classes that a game has opened to the operator by operator=, such as a queue of reports.
import { actionButtons, asText } from '../actions.js'
import * as api from '../api.js'
import { counted, date, short } from '../format.js'
import { h, html } from '../lib/preact.js'
import { bar, more, objectLink, spacer, trouble, typed } from '../parts.js'
import { usePages } from '../poll.js'
import { adjust, inspect, route } from '../route.js'
import { Table } from '../table.js'

/** @import { Class, ClassField, Listed, Schema } from '../shapes.js' */
/** @import { Content } from '../lib/preact.js' */
/** @import { Column } from '../table.js' */

const pageSize = 50
const pause = 2000 // ms
/** In the address, it stands for no filter. Without a field there, the list has its usual one. */
const noFilter = '-'

/** An id has its time behind the four digits of its partition. @type {(a: Listed, b: Listed) => number} */
const byAge = (a, b) => a.id.slice(4) < b.id.slice(4) ? -1 : 1

/** @type {(c: Class) => ClassField[]} */
const openFields = c => c.fields.filter(f => f.kind === 'state' && f.operator && !f.hidden)

/** Only an index keeps a search fast while the closed rows pile up. @type {(f: ClassField) => boolean} */
const hasIndex = f => f.keywords.includes('index') || f.keywords.includes('unique')

/** Returns the values of a field that has few, the initial one first. @type {(f: ClassField) => string[] | undefined} */
function choicesOf({ type, default: initial }) {
  const all = type?.kind === 'bool' ? [false, true] : type?.one_of
  return all && [...new Set([initial ?? type?.zero, ...all])].filter(v => all.includes(v)).map(String)
}

/** @type {(label: string, options: [string, string][], chosen: string, change: (value: string) => void) => Content} */
const select = (label, options, chosen, change) =>
  html`<select aria-label=${label} onChange=${(/** @type {Event} */ e) => change(typed(e))}>
    ${options.map(([value, text]) => html`<option value=${value} selected=${value === chosen}>${text}</option>`)}
  </select>`

/** @type {(names: string[]) => [string, string][]} */
const asOptions = names => names.map(name => [name, name])

/** @type {(field: ClassField) => Column<Listed>} */
function columnOf({ name, type }) {
  const isNarrow = type?.kind !== 'string' ? !type?.elem && !type?.members : !!type.one_of
  /** @param {Listed} o */
  function cell(o) {
    const value = o.fields?.find(f => f.name === name)?.value
    if (value === undefined || (type?.kind === 'id' && value === 'none')) return ''
    if (type?.kind === 'id') return objectLink({ id: String(value) })
    return type?.kind === 'time' ? date(String(value)) : asText(value)
  }
  return { title: name, width: type?.kind === 'time' ? 150 : isNarrow ? 64 : 120, grow: isNarrow ? 0 : 1, cell }
}

/** Leaves out the field that is the same in all rows. @type {(of: Class, schema: Schema, filtered?: string) => Column<Listed>[]} */
function columnsOf(of, schema, filtered) {
  /** @type {Column<Listed>} */
  const buttons = {
    title: '',
    width: (of.actions ?? []).reduce((sum, a) => sum + 24 + 7 * a.name.length, 0),
    cell: o => html`<div class="row">${actionButtons(o, schema.classes.find(c => c.name === o.class))}</div>`,
  }
  const hasName = of.fields.some(f => f.name === 'Name' && !f.hidden)
  return [
    {
      title: of.name, width: hasName ? 110 : 64, optional: !hasName,
      cell: o => o.name || html`<span class="dim">${short(o.id)}</span>`,
    },
    ...openFields(of).filter(f => f.name !== 'Name' && f.name !== filtered).map(columnOf),
    ...of.actions?.length ? [buttons] : [],
  ]
}

/** @param {{schema?: Schema}} props */
export function ActionsView({ schema }) {
  const { params } = route.value
  const classes = schema?.classes.filter(c => c.actions?.length || openFields(c).length) ?? []
  const listed = classes.filter(c => !schema?.uberdogs.some(u => u.class === c.name))
  const isQueue = (/** @type {Class} */ c) => openFields(c).some(f => hasIndex(f) && choicesOf(f))
  const of = listed.find(c => c.name === params.class) ?? listed.find(isQueue) ?? listed[0]

  const filters = of ? openFields(of).filter(hasIndex) : []
  const field = params.field ? filters.find(f => f.name === params.field) : filters.find(choicesOf)
  const choices = field && choicesOf(field)
  const value = params.value ?? choices?.[0] ?? ''
  const query = of && { class: of.name, field: value ? field?.name : undefined, value: field && value }

  const pages = usePages([query], async after => {
    if (!query) return { rows: [] }
    const found = await api.objects({ ...query, values: true, after, limit: pageSize })
    return { ...found, rows: found.objects }
  }, pause, { costly: true })

  const uberdogs = schema?.uberdogs.flatMap(u =>
    actionButtons({ ...u, name: u.class, live: true }, classes.find(c => c.name === u.class)))
  if (!schema || !of) {
    const why = 'The game has opened no objects to your role. It does that by operator= in the tags of their fields.'
    return [bar('Actions', spacer(), uberdogs), schema && html`<p class="empty">${why}</p>`]
  }

  return [
    bar('Actions',
      select('Class', asOptions(listed.map(c => c.name)), of.name, name => adjust({ class: name, field: '', value: '' })),
      filters.length > 0 && select('Field', [[noFilter, 'All'], ...asOptions(filters.map(f => f.name))],
        field?.name ?? noFilter, name => adjust({ field: name, value: '' })),
      choices && select('Value', asOptions(choices), value, chosen => adjust({ value: chosen })),
      field && !choices && html`<input type="search" aria-label="Value" placeholder="Value" spellcheck=${false}
        value=${value} onInput=${(/** @type {Event} */ e) => adjust({ value: typed(e) })} />`,
      spacer(),
      uberdogs,
      pages.rows && html`<span class="dim">${counted(pages.rows.length, 'object')}</span>`,
      more(pages.more),
    ),
    trouble(pages.error, pages.silent),
    h(/** @type {typeof Table<Listed>} */ (Table), {
      key: of.name, label: of.name, columns: columnsOf(of, schema, query?.field), rows: pages.rows?.toSorted(byAge), id: o => o.id,
      href: o => inspect('object', o.id), selected: params.object,
      empty: pages.more ? 'Nothing so far. Load more to search further.' : `No ${of.name} matches.`,
    }),
  ]
}
