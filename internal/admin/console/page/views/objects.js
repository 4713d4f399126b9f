import { addToAllButton } from '../additions.js'
import * as api from '../api.js'
import { count, counted, short } from '../format.js'
import { h, html } from '../lib/preact.js'
import { bar, chip, choice, filter, more, objectLink, spacer, tag, trouble, unsearched } from '../parts.js'
import { usePages } from '../poll.js'
import { inspect, link, route } from '../route.js'
import { Table } from '../table.js'

/** @import { Listed, Schema } from '../shapes.js' */

/** @type {import('../table.js').Column<Listed>[]} */
const columns = [
  { title: 'Name', width: 110, grow: 2, cell: o => o.name || html`<span class="dim">${short(o.id)}</span>`, sort: o => o.name ?? '' },
  { title: 'Class', width: 80, grow: 1, cell: o => o.class, sort: o => o.class },
  { title: 'Parent', width: 70, grow: 1, cell: o => o.parent && objectLink({ id: o.parent }), sort: o => o.parent ?? '' },
  { title: 'Zone', width: 60, number: true, cell: o => o.parent && o.zone, sort: o => o.zone },
  { title: 'Children', width: 70, number: true, cell: o => o.children > 0 && html`<a href=${link('objects', { parent: o.id })}>${count(o.children)}</a>`, sort: o => o.children },
  { title: 'Found in', width: 80, cell: o => o.live ? tag('memory', 'good') : tag('database') },
  { title: 'ID', width: 60, grow: 3, cell: o => html`<code class="dim">${o.id}</code>` },
]

/** @param {{schema?: Schema}} props */
export function ObjectsView({ schema }) {
  const { q, class: of, field, value, in: where, parent, zone, object } = route.value.params
  const fields = schema?.classes.find(c => c.name === of)?.fields.filter(f => f.kind === 'state' && !f.hidden) ?? []
  const byField = fields.some(f => f.name === field) && value ? { field, value } : {}
  const pages = usePages([q, of, byField, where, parent, zone], async after => {
    const found = await (parent ? api.tree({ parent, after, limit: 1000 }) : api.objects({ q, class: of, ...byField, zone, in: where, after, limit: 1000 }))
    return { ...found, rows: found.objects }
  }, 5000, { costly: true })
  /** @type {(all: {name: string}[]) => [string, string][]} */
  const names = all => all.map(({ name }) => [name, name])
  return [
    bar('Objects',
      parent ? chip('parent', 'Children of') : [
        filter('q', 'Name, class or ID', 20),
        choice('class', 'Class', [['', 'Any class'], ...names(schema?.classes ?? [])]),
        of && choice('field', 'Field', [['', 'Any field'], ...names(fields)]),
        of && field && filter('value', 'Value', 10),
        filter('zone', 'Parent or parent/zone', 18),
        choice('in', 'Where', [['', 'Everywhere'], ['memory', 'In memory'], ['database', 'In the database']]),
      ],
      spacer(),
      pages.rows && html`<span class="dim">${counted(pages.rows.length, 'object')}</span>`,
      more(pages.more),
      // An addition has none of these three filters, so it would reach more objects than are listed.
      of && !q && !where && !parent && addToAllButton({ class: of, ...byField, zone }),
    ),
    trouble(pages.error, pages.silent),
    h(/** @type {typeof Table<Listed>} */ (Table), {
      key: 'table', label: 'Objects', columns, rows: pages.rows, id: o => o.id, href: o => inspect('object', o.id), selected: object,
      empty: pages.more ? 'Nothing so far. Load more to search further.'
        : `No object matches.${unsearched(pages.skipped, 'choose the class')}`,
    }),
  ]
}
