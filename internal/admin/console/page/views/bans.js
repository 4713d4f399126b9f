// The bans and mutes that are in force.
import * as api from '../api.js'
import { counted, date, inOrder, short } from '../format.js'
import { h, html } from '../lib/preact.js'
import { ask, bans, imposeButton, liftButton, mutes, showTerms, termsOf } from '../moderate.js'
import { bar, button, choice, more, spacer, tag, trouble } from '../parts.js'
import { usePages } from '../poll.js'
import { inspect, route } from '../route.js'
import { Table } from '../table.js'

/** @import { Content } from '../lib/preact.js' */
/** @import { Sanction } from '../shapes.js' */

/** @param {Sanction} s */
const nameOf = s => s.name || short(s.id)

/** @param {Sanction} s */
const freeButton = s => button('moderator', 'Free its logins', ask({
  heading: `Free the logins of ${nameOf(s)}`,
  content: [
    showTerms('Ban', termsOf(s)),
    html`<p class="dim">The external logins of this deleted account can then begin a new one.</p>`,
  ],
  verb: 'Free the logins',
  async action() {
    await api.freeLogins(s.id, termsOf(s))
    return 'The logins are free.'
  },
}))

/** @type {(kind: typeof bans, s: Sanction) => Content} */
const buttons = (kind, s) => s.deleted ? freeButton(s) : [
  imposeButton(kind, s.id, nameOf(s), termsOf(s), 'Change'), ' ', liftButton(kind, s.id, nameOf(s), termsOf(s)),
]

/** @type {(kind: typeof bans) => import('../table.js').Column<Sanction>[]} */
const columnsOf = kind => [
  {
    title: 'Account', width: 76, grow: 1, sort: nameOf,
    cell: s => [inOrder(nameOf(s)), ' ', s.deleted && tag('deleted')],
  },
  { title: 'Until', width: 144, cell: s => s.until ? date(s.until) : tag('forever', 'bad'), sort: s => s.until ?? 'z' },
  {
    title: 'Reason', width: 120, grow: 4, optional: true,
    cell: s => html`<bdi title=${inOrder(s.reason)}>${inOrder(s.reason)}</bdi>`,
  },
  { title: '', width: 172, number: true, cell: s => buttons(kind, s) },
]

export function BansView() {
  const { show, account } = route.value.params
  const kind = show === 'mutes' ? mutes : bans

  // The daemon reads all accounts to find the bans. A change leads back to the first page.
  const pages = usePages([kind.noun, api.changes.use()], async after => {
    const { sanctions, next } = await (kind === bans ? api.bans : api.mutes)({ after })
    return { rows: sanctions.map(s => ({ ...s, kind })), next }
  }, 3000, { costly: true })
  const rows = pages.rows?.every(s => s.kind === kind) ? pages.rows : undefined
  const found = rows && `${counted(rows.length, kind.noun)}${pages.more ? ' so far' : ''}`

  return [
    bar('Bans and mutes',
      choice('show', 'Bans or mutes', [['', 'Bans'], ['mutes', 'Mutes']]),
      spacer(),
      !pages.error && html`<span class="dim">${pages.loading ? 'Searching…' : found}</span>`,
      more(pages.more),
    ),
    trouble(pages.error),
    h(/** @type {typeof Table<Sanction>} */ (Table), {
      key: kind.noun, label: 'Bans or mutes', columns: columnsOf(kind), rows, selected: account,
      id: s => s.deleted ? `${s.id} deleted` : s.id, // a restored account may have both
      href: s => s.name ? inspect('account', s.id) : undefined,
      empty: !pages.loading &&
        (pages.more ? 'Nothing so far. Load more to search further.' : `No ${kind.noun} is in force.`),
    }),
  ]
}
